// Locks, mailboxes, prepared transactions and services.

import {releaseColumn, settleColumn} from './actions.js';
import {call} from './api.js';
import {decode, showKey, showName, startsWith, utf8} from './bytes.js';
import {badge, data, h, notice, placeholder, update} from './dom.js';
import * as format from './format.js';
import {peekColumn} from './peek.js';
import {refresh} from './poll.js';
import {searchForm} from './search.js';
import {needLog, needRight, outsidePrefixes, secondsSince, session} from './session.js';
import {Pager, Table} from './table.js';

const pageSize = 100;

// listing shows one page of a procedure that lists names by prefix, and keeps it current. rows
// extracts the rows from a response.
function listing(signal, {label, procedure, rows, columns, id, empty, prefixes}) {
  const table = new Table(label, columns, id), message = h('div', {role: 'status'}), pager = new Pager(load);
  let prefix, loading;

  function load() {
    loading?.abort();
    loading = new AbortController();
    const current = AbortSignal.any([signal, loading.signal]);
    refresh(current, {message, content: table.element}, async () => {
      const response = await call(procedure, {prefix, pageSize, pageToken: pager.token}, {signal: current});
      table.show(rows(response), pager.token ? 'Nothing is left on this page.' : prefix ? 'No name has this prefix.' : empty);
      pager.setNext(response.nextPageToken);
    });
  }

  function refuse(reason) {
    loading?.abort();
    pager.reset();
    table.show([], 'Enter another prefix.');
    update(message, notice('info', reason));
  }

  function search(bytes) {
    prefix = decode(bytes);
    if (prefix === null) return refuse('The prefix must be valid UTF-8.');
    pager.reset();
    load();
  }

  const form = searchForm({topic: label, label: 'Name prefix', prefixes, search, refuse, actions: [pager.element]});
  return h('div', {class: 'stack'}, form, message, table.element);
}

const name = title => ({title, cell: row => data(showName(row.name))});
const count = (title, field) => ({title, class: 'number', cell: row => format.integer(row[field])});
const lease = {title: 'Lease left', class: 'number', cell: row => format.remaining(row.ttl)};
const waiters = kind => ({title: 'Waiters', class: 'number', cell: row => row.waiters ? badge(kind, `${format.integer(row.waiters)} waiting`) : '0'});

// Two names with invalid UTF-8 can look the same in the API, so the ID of a row adds a count.
function numbered(rows = []) {
  const seen = new Map();
  return rows.map(row => ({...row, id: `${seen.set(row.name, (seen.get(row.name) ?? 0) + 1).get(row.name)} ${row.name}`}));
}

function waiter({waited, waitLeft, locks, address, user}) {
  const who = [user, address].filter(Boolean).join(' at ');
  const unbroken = text => h('span', {class: 'nowrap'}, text);
  const times = [unbroken(`waited ${format.span(format.seconds(waited))},`), ' ', unbroken(format.remaining(waitLeft, ' left'))];
  return h('li', {}, who !== '' && [data(showName(who)), ': '], times, locks > 1 && `, needs ${locks} locks`);
}

const queue = {title: 'Next in line', cell: ({queue = []}) => queue.length > 0 && h('ol', {class: 'queue'}, queue.map(waiter))};

const duration = (title, field) => ({title, class: 'number', cell: row => format.optionalSpan(row[field])});
const holder = {title: 'Holder', cell: row => row.holder ? data(showName(row.holder)) : format.none};

// As in the health condition mailbox_full.
const nearlyFullPercent = 90;

const fullness = {
  title: 'Full', class: 'number',
  cell: ({fullPercent = 0}) => fullPercent >= nearlyFullPercent ? badge('warning', `${fullPercent}%`) : `${fullPercent}%`,
};

export const locks = signal => needLog('Locks') ?? needRight('read') ?? listing(signal, {
  label: 'Locks', procedure: 'LockService/ListLocks', rows: response => numbered(response.locks), id: row => row.id, empty: 'No lock is held.',
  columns: [
    name('Lock'), holder, {title: 'Fencing token', class: 'number', cell: row => row.fence}, duration('Held for', 'since'), lease,
    waiters('warning'), queue, ...releaseColumn(),
  ],
});

export const mailboxes = signal => needLog('Mailboxes') ?? needRight('read') ?? listing(signal, {
  label: 'Mailboxes', procedure: 'MailboxService/ListMailboxes', rows: response => numbered(response.mailboxes), id: row => row.id,
  empty: 'No mailbox has a message or a waiter.',
  columns: [
    name('Mailbox'), count('Messages', 'messages'), count('Leased', 'leased'), count('Delayed', 'delayed'), count('Retrying', 'retrying'),
    duration('Oldest ready', 'age'), {title: 'Size', class: 'number', cell: row => format.size(row.bytes)}, fullness, waiters('info'), ...peekColumn(),
  ],
});

// servicePrefixes translates the user's prefixes into those of service names. A prefix within one
// service, such as services/web/, allows resolving it but not listing.
function servicePrefixes() {
  const root = utf8('services/'), names = [], prefixes = [];
  for (const prefix of session.prefixes) {
    const rest = prefix.subarray(root.length), slash = rest.indexOf(root.at(-1));
    if (startsWith(root, prefix) || startsWith(prefix, root) && slash < 0) prefixes.push(rest);
    else if (startsWith(prefix, root) && slash > 0 && slash === rest.length - 1) names.push(decode(rest.subarray(0, slash)));
  }
  return {prefixes, names};
}

const endpointColumns = [name('Service'), {title: 'Endpoint', cell: row => data(showName(row.address))}, count('Load', 'load'), lease];
const endpointId = row => `${row.name} ${row.address}`;
const endpointRows = (services = []) => services.flatMap(({name, endpoints = []}) => endpoints.map(endpoint => ({name, ...endpoint})));

// live shows a table that has no search and no pages. step fills it.
function live(signal, table, step, ...more) {
  const message = h('div', {role: 'status'});
  refresh(signal, {message, content: table.element}, step);
  return h('div', {class: 'stack'}, message, table.element, more);
}

export function services(signal) {
  const unavailable = needLog('Services') ?? needRight('read');
  if (unavailable) return unavailable;
  const {prefixes, names} = servicePrefixes(), empty = 'No service is registered.', parts = [];
  if (session.prefixes.length === 0 || prefixes.length > 0) {
    parts.push(listing(signal, {
      label: 'Services', procedure: 'NameService/ListNames', rows: response => endpointRows(response.services),
      columns: endpointColumns, id: endpointId, empty, prefixes,
    }));
  }
  if (names.length > 0) {
    const table = new Table('Your services', endpointColumns, endpointId);
    const resolve = async name => ({name, ...await call('NameService/Resolve', {name}, {signal})});
    parts.push(live(signal, table, async () => table.show(endpointRows(await Promise.all([...new Set(names)].map(resolve))), 'Your services have no endpoints.')));
  }
  return parts.length > 0 ? h('div', {class: 'stack'}, parts) : placeholder('This view needs rights on services/', outsidePrefixes());
}

export function transactions(signal) {
  const unavailable = needLog('Prepared transactions') ?? needRight('read');
  if (unavailable) return unavailable;
  const heldKeys = ({keys = [], keyCount = 0}) => h('ul', {class: 'held'}, keys.map(key => h('li', {}, data(showKey(key)))),
    keyCount > keys.length && h('li', {class: 'muted'}, `and ${format.integer(keyCount - keys.length)} more`));
  const table = new Table('Prepared transactions', [
    name('Transaction'),
    {title: 'Prepared at', class: 'nowrap', cell: row => format.dateTime(row.prepareTime)},
    {title: 'Age', class: 'number', cell: row => format.span(secondsSince(row.prepareTime))},
    {title: 'Held keys', cell: heldKeys},
    ...settleColumn(),
  ], row => row.id);
  const omitted = h('p', {class: 'muted'});
  return live(signal, table, async () => {
    const all = numbered((await call('TransactionService/ListPrepared', {}, {signal})).transactions);
    table.show(all.slice(0, pageSize), 'No transaction is prepared.');
    update(omitted, all.length > pageSize && `These are the oldest ${pageSize} of ${format.integer(all.length)}.`);
  }, omitted, h('p', {class: 'muted'}, 'A prepared transaction holds its keys until its transaction manager commits or aborts it.'));
}

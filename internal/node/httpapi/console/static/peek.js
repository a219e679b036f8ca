// A dialog with the messages of a mailbox. Looking at them changes nothing.

import {actionColumn, byName} from './actions.js';
import {call, Failure} from './api.js';
import {escape, fromBase64, showName} from './bytes.js';
import {badge, button, byId, data, h, notice, update} from './dom.js';
import * as format from './format.js';
import {mailboxButtons, messageButtons} from './messages.js';
import {serverTime} from './session.js';
import {Pager, Refresher, Table} from './table.js';
import {ValueField} from './value.js';

const pageSize = 20;

// shownBytes is how much of a body is shown.
const shownBytes = 512;

const states = {STATE_READY: ['good', 'ready'], STATE_LEASED: ['info', 'leased'], STATE_DELAYED: ['warning', 'delayed']};

// showWhole opens a dialog with all of a message's body.
function showWhole({number, body}) {
  const field = new ValueField('body', 'Body', true);
  field.bytes = fromBase64(body);
  const dialog = h('dialog', {id: 'message', 'aria-labelledby': 'message-title', close: () => dialog.remove()},
    h('h2', {id: 'message-title'}, `Message ${number}`), field.element,
    h('div', {class: 'toolbar'}, button('Close', () => dialog.close(), {id: 'close-message', autofocus: true})));
  document.body.append(dialog);
  dialog.showModal();
}

function body(message) {
  const bytes = fromBase64(message.body), omitted = bytes.length - shownBytes;
  return [data(escape(bytes.subarray(0, shownBytes))), omitted > 0 && h('div', {class: 'muted'}, `and ${format.size(omitted)} more`)];
}

const age = row => row.state === 'STATE_DELAYED' ? `due in ${format.span(format.seconds(row.delay))}` : format.span(format.seconds(row.age));

const columns = [
  {title: 'Number', class: 'number', cell: row => row.number},
  {title: 'State', cell: row => badge(...states[row.state] ?? ['', 'unknown'])},
  {title: 'Deliveries', class: 'number', cell: row => format.integer(row.deliveries)},
  {title: 'Age', class: 'number', cell: age},
  {title: 'Body', class: 'wide', cell: body},
];

// peek loads a page only on request, because bodies can be large, and a reader needs rows that stay.
function peek(mailbox) {
  const opener = document.activeElement, message = h('div', {role: 'alert'});
  const actions = actionColumn([], row => [
    button('Open', () => showWhole(row), {class: 'open', 'aria-label': `Open message ${row.number}`}), ...messageButtons(mailbox, row, load),
  ]);
  const table = new Table('Messages', [...columns, ...actions], row => row.number), pager = new Pager(load), refresher = new Refresher(load);
  const all = h('span', {id: 'all-messages', class: 'toolbar'});
  const dialog = h('dialog', {id: 'peek', 'aria-labelledby': 'peek-title', close},
    h('h2', {id: 'peek-title'}, 'Messages in ', data(showName(mailbox))), message, table.element,
    h('div', {class: 'toolbar'}, refresher.element, pager.element, all, button('Close', () => dialog.close(), {id: 'close-peek', autofocus: true})));
  let loading;

  function close() {
    loading.abort();
    dialog.remove();
    if (!opener.isConnected) byId('title').focus();
  }

  async function load() {
    if (!dialog.open) return;
    loading?.abort();
    const {signal} = loading = new AbortController(), time = serverTime();
    try {
      const {mailboxes = []} = await call('MailboxService/ListMailboxes', {prefix: mailbox, pageSize: 1}, {signal});
      const {messages = [], nextAfter} = await call('QueueService/Peek', {mailbox, pageSize, after: pager.token || '0'}, {signal});
      table.show(messages, pager.token ? 'Nothing is left on this page.' : 'The mailbox is empty.');
      pager.setNext(nextAfter);
      refresher.show(time);
      all.replaceChildren(...mailboxes[0]?.name === mailbox ? mailboxButtons(mailboxes[0], load) : []); // an equal button has an old range
      update(message);
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof Failure)) throw error;
      table.show([], 'No messages were loaded.');
      refresher.show(null);
      all.replaceChildren();
      update(message, notice('error', error.message));
    }
  }

  document.body.append(dialog);
  dialog.showModal();
  load();
}

// Peek needs the rights of Take.
export const peekColumn = () => actionColumn(['read', 'write'],
  byName(({name}) => button('Peek', () => peek(name), {'aria-label': `Peek at ${showName(name)}`})));

// A dialog with the messages of a mailbox. It takes none of them.

import {actionColumn, byName} from './actions.js';
import {call, Failure} from './api.js';
import {escape, fromBase64, showName} from './bytes.js';
import {badge, button, byId, data, h, notice, update} from './dom.js';
import * as format from './format.js';
import {Pager, Table} from './table.js';

const pageSize = 20;

// shownBytes is how much of a body is shown.
const shownBytes = 512;

const states = {STATE_READY: ['good', 'ready'], STATE_LEASED: ['info', 'leased'], STATE_DELAYED: ['warning', 'delayed']};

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
  {title: 'Body', cell: body},
];

// peek loads a page only on request, because bodies can be large, and a reader needs rows that stay.
function peek(mailbox) {
  const opener = document.activeElement, message = h('div', {role: 'alert'});
  const table = new Table('Messages', columns, row => row.number), pager = new Pager(load);
  const dialog = h('dialog', {id: 'peek', 'aria-labelledby': 'peek-title', close},
    h('h2', {id: 'peek-title'}, 'Messages in ', data(showName(mailbox))), message, table.element,
    h('div', {class: 'toolbar'},
      button('Refresh', load, {id: 'refresh-peek'}), pager.element, button('Close', () => dialog.close(), {id: 'close-peek', autofocus: true})));
  let loading;

  function close() {
    loading.abort();
    dialog.remove();
    if (!opener.isConnected) byId('title').focus();
  }

  async function load() {
    loading?.abort();
    const {signal} = loading = new AbortController();
    try {
      const {messages = [], nextAfter} = await call('QueueService/Peek', {mailbox, pageSize, after: pager.token || '0'}, {signal});
      table.show(messages, pager.token ? 'Nothing is left on this page.' : 'The mailbox is empty.');
      pager.setNext(nextAfter);
      update(message);
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof Failure)) throw error;
      table.show([], 'No messages were loaded.');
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

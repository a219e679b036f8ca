// The latest changes to the keys with a prefix.

import {Failure, Reason, stream} from './api.js';
import {escape, fromBase64, toBase64} from './bytes.js';
import {badge, button, data, h, notice, update} from './dom.js';
import {keyButton} from './editor.js';
import * as format from './format.js';
import {poll, untilHeld} from './poll.js';
import {Table} from './table.js';

const maxRows = 200, previewBytes = 60, drawMillis = 200;

const kinds = {KIND_PUT: ['good', 'put'], KIND_DELETE: ['error', 'delete'], KIND_FLUSH: ['error', 'flush'], gap: ['warning', 'gap']};

// rowOf keeps only the beginning of the value.
function rowOf(position, {kind, item: {key, value = '', size = 0} = {}}) {
  if (kind === 'KIND_FLUSH') return {position, kind, text: 'All keys were deleted.'};
  if (kind === 'KIND_DELETE') return {position, kind, key};
  return {position, kind, key, size, preview: fromBase64(value.slice(0, previewBytes / 3 * 4))};
}

export class Feed {
  #prefix = null; // base64
  #rows = [];     // oldest first
  #count = 0;     // of all changes received
  #state = '';
  #watching = null; // an AbortController
  #drawTimer = null;

  #message = h('div', {role: 'status'});
  #summary = h('span', {id: 'summary', class: 'grow'});
  #table = new Table('Changes', [
    {title: 'Position', class: 'nowrap', cell: row => row.position && format.integer(row.position)},
    {title: 'Change', cell: row => badge(...kinds[row.kind])},
    {title: 'Key', cell: row => row.text ?? keyButton(row.key)},
    {title: 'Value', cell: row => row.preview && [data(escape(row.preview)), row.size > previewBytes && '…']},
    {title: 'Size', class: 'number', cell: row => row.preview && format.size(row.size)},
  ], row => row);

  // form builds the search form.
  constructor(signal, form) {
    this.signal = signal;
    const refuse = reason => {
      this.#start(null);
      update(this.#message, notice('info', reason));
    };
    this.element = h('div', {class: 'stack'}, form({label: 'Prefix', search: prefix => this.#start(toBase64(prefix)), refuse}), this.#message,
      h('div', {class: 'toolbar results'}, this.#summary, button('Clear', () => this.#start(this.#prefix), {id: 'clear'})), this.#table.element,
      h('p', {class: 'muted'}, 'The changes of a transaction share a position. Expiry is not reported.'));
  }

  #start(prefix) {
    this.#watching?.abort();
    this.#watching = new AbortController();
    [this.#prefix, this.#rows, this.#count, this.#state] = [prefix, [], 0, 'Connecting'];
    update(this.#message);
    this.#draw();
    const signal = AbortSignal.any([this.signal, this.#watching.signal]), request = {prefix, fragments: true};
    if (prefix !== null) poll(signal, 1000, () => this.#watch(request, signal));
  }

  // watch follows one stream, and advances request so that the next one resumes. A hidden tab ends
  // its stream, because a browser has only six HTTP/1 connections to a server.
  async #watch(request, signal) {
    const held = untilHeld();
    let rows = [], count = 0; // of an incomplete transaction
    try {
      for await (const {position = '0', changes = [], identity, more} of stream('WatchService/Watch', request, AbortSignal.any([signal, held]))) {
        if (identity) {
          request.identity = identity;
          update(this.#message);
        }
        rows = [...rows, ...changes.slice(-maxRows).map(change => rowOf(position, change))].slice(-maxRows);
        count += changes.length;
        if (more) continue;
        request.after = position;
        this.#count += count;
        this.#report('Watching', rows);
        [rows, count] = [[], 0];
      }
    } catch (error) {
      if (signal.aborted) return;
      if (held.aborted) return this.#report('Paused');
      if (!(error instanceof Failure)) throw error;
      if (error.reason === Reason.compacted || error.reason === Reason.slowWatcher) {
        request.after = request.identity = undefined;
        return this.#report('Reconnecting', [{kind: 'gap', text: 'Changes are missing here: the feed fell behind, or the database was replaced.'}]);
      }
      update(this.#message, notice('warning', `${error.message} The feed will resume where it stopped.`));
      this.#report('Reconnecting');
    }
  }

  #report(state, rows = []) {
    this.#state = state;
    this.#rows.push(...rows);
    this.#rows.splice(0, this.#rows.length - maxRows);
    this.#drawTimer ??= setTimeout(() => this.#draw(), drawMillis);
  }

  #draw() {
    this.#drawTimer = null;
    this.#table.show(this.#rows.toReversed(), this.#prefix === null ? 'Enter another prefix.' : 'Changes appear here as they are committed.');
    update(this.#summary, this.#prefix !== null && `${this.#state}: ${format.plural(this.#count, 'change')}`, this.#count > maxRows && `, of which the latest ${maxRows} are shown`);
  }
}

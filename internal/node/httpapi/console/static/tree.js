// The keys and mailboxes as a tree of prefixes. Opening a branch scans all keys, in calls of bounded length.

import {Failure, Reason} from './api.js';
import {showKey, toBase64} from './bytes.js';
import {button, data, h, notice, update} from './dom.js';
import * as format from './format.js';
import {session} from './session.js';
import {Refresher, Table} from './table.js';
import {add, Tally} from './tally.js';

const shownChildren = 100; // of a branch

const describe = ({keys, messages, bytes}) =>
  [format.plural(keys, 'key'), messages > 0 && format.plural(messages, 'message'), format.size(bytes)].filter(Boolean).join(', ');

export class KeyTree {
  #root = null;      // base64
  #open = new Map(); // the Tally of the root and of each open branch, by prefix
  #scan = null;      // the AbortController of the scan, while it runs

  #refresher = new Refresher(() => this.#recount());
  #message = h('div', {role: 'alert'});
  #summary = h('span', {id: 'summary'});
  #progress = h('progress', {value: 0, 'aria-label': 'Share of all keys examined'});
  #toggle = button('Stop', () => this.#scan ? this.#stop() : this.#continue(), {id: 'toggle-scan'});
  #scanning = h('span', {class: 'toolbar', hidden: true}, this.#progress, this.#toggle);
  #delimiters = h('select', {id: 'delimiters', change: () => this.#start(this.#root)},
    [':/', ...':/._-|'].map(value => h('option', {value}, [...value].join(' and '))));
  #note = h('p', {class: 'muted'});
  #table = new Table('Prefixes', [
    {title: 'Prefix', cell: row => h('div', {class: 'branch'}, Array.from({length: row.depth}, () => h('span', {class: 'indent'})), this.#label(row))},
    {title: 'Keys', class: 'number', cell: row => [row.partial && '≥ ', format.integer(row.keys)]},
    ...session.cache ? [] : [{title: 'Messages', class: 'number', cell: row => [row.partial && '≥ ', format.integer(row.messages)]}],
    {title: 'Memory', class: 'number', cell: row => [row.partial && '≥ ', format.size(row.bytes)]},
    {title: 'Share of memory', class: 'bar', cell: row => h('progress', {value: row.bytes, max: this.#open.get(this.#root).total.bytes, 'aria-label': 'Share of memory'})},
    {title: h('span', {class: 'hidden'}, 'Action'), class: 'number action',
      cell: row => !row.text && row.keys > 0 && button('List', () => this.list(row.prefix), {class: 'link list', 'aria-label': `List ${showKey(row.prefix)}`})},
  ], row => `${row.prefix} ${row.text}`);

  // form builds the search form, and list shows the keys with a base64 prefix.
  constructor(signal, form, list) {
    Object.assign(this, {signal, list});
    const refuse = reason => {
      this.#start(null);
      update(this.#message, notice('info', reason));
    };
    this.element = h('div', {class: 'stack'}, form({label: 'Prefix', search: prefix => this.#start(toBase64(prefix)), refuse}), this.#message,
      h('div', {class: 'toolbar results'}, this.#summary, this.#scanning, this.#refresher.element,
        h('span', {class: 'grow'}), h('label', {class: 'inline'}, 'Split at', this.#delimiters)),
      this.#note, this.#table.element);
  }

  #start(root) {
    this.#root = root;
    this.#open = new Map(root === null ? [] : [[root, new Tally(root)]]);
    this.#continue();
  }

  // recount counts the open branches again, those nearest to the root first.
  #recount() {
    const prefixes = [...this.#open.keys()].sort((a, b) => atob(b).length - atob(a).length);
    this.#open = new Map(prefixes.map(prefix => [prefix, new Tally(prefix)]));
    this.#continue();
  }

  #label({prefix, text}) {
    if (text) return h('span', {class: 'muted rest'}, text);
    return button(data(showKey(prefix)), event => {
      const opening = !this.#open.has(prefix);
      if (opening) this.#open.set(prefix, new Tally(prefix));
      else for (const other of this.#open.keys()) if (atob(other).startsWith(atob(prefix))) this.#open.delete(other);
      event.currentTarget.setAttribute('aria-expanded', opening); // so that the table keeps this button, and its focus
      if (opening || this.#scan) this.#continue();
      else this.#draw();
    }, {class: 'link', 'aria-expanded': String(this.#open.has(prefix))});
  }

  #unfinished() { return [...this.#open.values()].findLast(tally => !tally.complete); }

  // continue completes the open branches, with one call at a time.
  async #continue() {
    this.#scan?.abort();
    this.#scan = new AbortController();
    const signal = AbortSignal.any([this.signal, this.#scan.signal]);
    update(this.#message);
    for (let tally; (tally = this.#unfinished());) {
      this.#draw();
      try {
        await tally.addNextPage(this.#delimiters.value, signal);
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof Failure)) throw error;
        const outdated = error.reason === Reason.compacted;
        if (outdated) this.#open.set(tally.prefix, new Tally(tally.prefix));
        update(this.#message, notice('warning', outdated ? 'A restart, a new leader or a move of slots has interrupted the count. Continue to count again.' : error.message));
        break;
      }
    }
    this.#stop();
  }

  #stop() {
    this.#scan.abort();
    this.#scan = null;
    this.#draw();
  }

  // rows returns the rows below a prefix, largest first.
  #rows(prefix, depth) {
    const tally = this.#open.get(prefix);
    if (!tally) return [];
    const children = [...tally.children].sort(([, a], [, b]) => b.bytes - a.bytes);
    const others = children.splice(shownChildren).reduce((sum, [, count]) => add(sum, count), {...tally.overflow});
    const rest = (text, count) => count.bytes > 0 ? [{...count, prefix, text, depth, partial: !tally.complete}] : [];
    return [
      ...children.map(([child, count]) => ({...count, prefix: child, depth, partial: !tally.complete || tally.approximate})),
      ...rest('Other prefixes', others), ...rest('Keys at this level', tally.leaves), ...rest('Mailboxes at this level', tally.mailboxes),
    ].sort((a, b) => b.bytes - a.bytes).flatMap(row => row.text ? [row] : [row, ...this.#rows(row.prefix, depth + 1)]);
  }

  #draw() {
    const root = this.#open.get(this.#root), unfinished = this.#unfinished();
    this.#table.show(this.#rows(this.#root, 0), !root ? 'Enter another prefix.' : unfinished ? 'No key found so far.'
      : this.#root ? 'No key or mailbox has this prefix.' : 'The database has no keys or messages.');
    update(this.#summary, unfinished ? `${this.#scan ? 'Counting' : 'Stopped'}: ${Math.floor(100 * unfinished.progress)}% examined`
      : root && describe(root.total));
    this.#refresher.show(root?.time);
    update(this.#note, [...this.#open.values()].some(tally => tally.approximate) &&
      'A level has too many prefixes to count separately, so "Other prefixes" may include keys of the rows marked ≥. Search for a prefix to count it exactly.');
    update(this.#toggle, this.#scan ? 'Stop' : 'Continue');
    if (!unfinished && document.activeElement === this.#toggle) this.#delimiters.focus();
    this.#progress.value = unfinished?.progress ?? 0;
    this.#scanning.hidden = !unfinished;
  }
}

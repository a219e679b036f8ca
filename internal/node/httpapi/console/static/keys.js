// The key browser. It pages in the order of the keys. A page may take several calls, while the server sorts the keys.

import {call, Failure, Reason} from './api.js';
import {escape, fromBase64, toBase64} from './bytes.js';
import {badge, button, data, h, notice, placeholder, update} from './dom.js';
import {createItem, edits, keyButton, maxKeyLength} from './editor.js';
import {Feed} from './feed.js';
import * as format from './format.js';
import {explain} from './held.js';
import {searchForm, setSearch} from './search.js';
import {can, needLog, serverTime, session} from './session.js';
import {recall, remember} from './storage.js';
import {Pager, Refresher, Table} from './table.js';
import {KeyTree} from './tree.js';

const pageSize = 100;

// keyForm is a searchForm for keys, whose prefix the modes of the view share.
const keyForm = ({label, search, refuse}) => searchForm({
  topic: 'keys', label, refuse, actions: [can('write') && newKeyButton()],
  search: prefix => prefix.length > maxKeyLength ? refuse(`A key has at most ${maxKeyLength} bytes.`) : search(prefix),
});

const byKey = (a, b) => atob(a.key) < atob(b.key) ? -1 : 1;

class KeyBrowser {
  #prefix = '';         // base64
  #exact = null;        // the item whose key is the prefix; it leads the first page
  #items = new Map();   // of the current page, by key
  #token = '';          // where the scan of this page continues
  #complete = false;    // the page is full, or the scan has reached the end
  #search = null;       // the AbortController of the lookup
  #scan = null;         // that of the scan, while it runs
  #time = null;         // when the reading of this page began

  #pager = new Pager(() => this.#load());
  #refresher = new Refresher(() => this.#time && this.#load());
  #message = h('div', {role: 'alert'});
  #summary = h('span', {id: 'summary', role: 'status'});
  #toggle = button('Stop', () => this.#scan ? this.#stop() : this.#continue(), {id: 'toggle-scan'});
  #scanning = h('span', {class: 'toolbar'}, this.#toggle);
  #deleteAll = button('Delete all with this prefix', () => this.#askToDelete(), {id: 'delete-prefix', class: 'danger', hidden: true});
  #table = new Table('Keys', [
    {title: 'Key', cell: item => keyButton(item.key)},
    {title: h('span', {class: 'hidden'}, 'Match'), class: 'number match', cell: item => item.key === this.#prefix && badge('info', 'exact match')},
    {title: 'Size', class: 'number', cell: item => format.size(item.size)},
    {title: 'Flags', class: 'number', cell: item => String(item.flags ?? 0)},
    {title: 'Expires', class: 'number', cell: item => item.expireTime ? format.dateTime(item.expireTime) : 'never'},
  ], item => item.key);

  constructor(signal) {
    this.signal = signal;
    const form = keyForm({label: session.listingDisabled ? 'Key' : 'Key or prefix', search: prefix => this.#start(prefix), refuse: reason => this.#refuse(reason)});
    form.addEventListener('keydown', event => event.key === 'ArrowDown' && this.#table.focus() && event.preventDefault());
    this.element = h('div', {class: 'stack', keydown: event => this.#onKey(event)}, form, this.#message,
      h('div', {class: 'toolbar results'}, this.#summary, this.#scanning, this.#refresher.element,
        h('span', {class: 'grow'}), this.#deleteAll, this.#pager.element), this.#table.element);
    edits.addEventListener('edit', event => this.#edited(event.detail), {signal});
  }

  #onKey(event) {
    if (event.key !== 'Escape' || !this.#scan) return;
    event.stopPropagation(); // the focus stays in the search field
    this.#stop();
  }

  #reset() {
    this.#search?.abort();
    this.#scan?.abort();
    this.#scan = this.#exact = this.#time = null;
    this.#items.clear();
    this.#pager.reset();
    this.#complete = this.#deleteAll.hidden = true;
  }

  #refuse(reason) {
    this.#reset();
    this.#draw('Enter another prefix.');
    update(this.#message, notice('info', reason));
  }

  #start(prefix) {
    this.#reset();
    this.#prefix = toBase64(prefix);
    this.#deleteAll.hidden = prefix.length === 0 || !can('write');
    this.#load();
  }

  // load reads the current page.
  #load() {
    this.#items.clear();
    this.#exact = null;
    this.#time = serverTime();
    this.#search?.abort();
    if (this.#prefix && !this.#pager.token) this.#lookUp();
    if (session.listingDisabled) {
      update(this.#message, notice('info', 'Listing keys is disabled on this server. You can open a key by its full name.'));
      return this.#draw(this.#prefix ? 'Searching…' : 'Enter a key.');
    }
    this.#token = this.#pager.token;
    this.#complete = false;
    this.#continue();
  }

  #askToDelete() {
    const prefix = fromBase64(this.#prefix);
    const cancel = button('Cancel', () => {
      update(this.#message);
      this.#deleteAll.focus();
    }, {id: 'cancel-prefix'});
    const confirm = event => event.detail <= 1 && this.#deletePrefix(prefix); // it appears under the pointer, so a double click must not count
    this.#message.replaceChildren(notice('warning',
      h('span', {class: 'grow'}, 'Delete every key that begins with ', data(escape(prefix)), ', including those not shown? That cannot be undone.'),
      h('div', {class: 'toolbar'}, cancel, button('Delete them', confirm, {id: 'confirm-prefix', class: 'danger'}))));
    cancel.focus();
  }

  // deletePrefix continues if the user searches again or leaves the view.
  async #deletePrefix(prefix) {
    this.#reset();
    this.#draw('Deleting…');
    update(this.#message);
    this.element.querySelector('input').focus();
    let result;
    try {
      const {deleted = 0} = await call('PrefixService/DeletePrefix', {prefix: toBase64(prefix)}, {timeout: 600000});
      result = notice('good', h('span', {}, `Deleted ${format.plural(Number(deleted), 'key')} with the prefix `, data(escape(prefix)), '.'));
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      const outcome = error.notExecuted ? 'Nothing was deleted. ' : 'Some keys may have been deleted, and some may remain. ';
      result = notice('warning', h('span', {}, outcome, await explain(error, {prefix: toBase64(prefix)})));
    }
    if (this.signal.aborted) return;
    this.#start(fromBase64(this.#prefix));
    update(this.#message, result);
  }

  // lookUp finds the key that equals the prefix without waiting for the scan.
  async #lookUp() {
    this.#search = new AbortController();
    const signal = AbortSignal.any([this.signal, this.#search.signal]);
    try {
      this.#exact = {...(await call('KVService/Get', {key: this.#prefix}, {signal})).item, value: undefined};
    } catch (error) {
      if (error.reason !== Reason.notFound && session.listingDisabled && !signal.aborted) {
        const text = await explain(error, {key: this.#prefix});
        if (signal.aborted) return;
        update(this.#message, notice('warning', h('span', {}, text)));
        return this.#draw('The key could not be read.');
      }
    }
    if (!signal.aborted) this.#draw();
  }

  async #continue() {
    this.#scan?.abort();
    this.#scan = new AbortController();
    const signal = AbortSignal.any([this.signal, this.#scan.signal]);
    update(this.#message);
    try {
      while (!this.#complete) {
        this.#draw();
        const request = {prefix: this.#prefix, pageSize: Math.max(1, pageSize - this.#items.size), pageToken: this.#token, keysOnly: true};
        const {items = [], nextPageToken = ''} = await call('KVService/List', request, {signal, timeout: 30000});
        for (const item of items) this.#items.set(item.key, item);
        this.#token = nextPageToken;
        this.#complete = nextPageToken === '' || this.#items.size >= pageSize;
      }
      this.#pager.setNext(this.#token);
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof Failure)) throw error;
      if (error.reason === Reason.compacted) {
        this.#pager.reset();
        this.#load();
        return update(this.#message, notice('info', 'The database has been replaced or upgraded, so the search began again.'));
      }
      update(this.#message, notice('warning', error.message + (error.reason === Reason.disconnected ? ' Continue when it is back.' : '')));
    }
    this.#stop();
  }

  #stop() {
    this.#scan.abort();
    this.#scan = null;
    this.#draw();
  }

  // edited follows a change from the editor without another scan. item is null if the key is gone.
  #edited({key, item}) {
    if (key === this.#prefix) this.#exact = item;
    if (!item) this.#items.delete(key);
    else if (this.#covers(item)) this.#items.set(key, item);
    this.#draw();
  }

  // covers reports whether an item belongs on the current page.
  #covers(item) {
    const others = [...this.#items.values()];
    const earlier = this.#pager.token && !others.some(other => byKey(other, item) < 0);
    const later = this.#token && !others.some(other => byKey(item, other) < 0);
    return this.#items.has(item.key) || atob(item.key).startsWith(atob(this.#prefix)) && !earlier && !later;
  }

  #draw(empty) {
    const exact = this.#pager.token === '' ? this.#exact : null;
    const others = [...this.#items.values()].filter(item => !this.#exact || item.key !== this.#prefix);
    const rows = [...exact ? [exact] : [], ...others.sort(byKey)];
    const nothing = this.#pager.token ? 'No more keys.' : session.listingDisabled ? 'This key does not exist.'
      : atob(this.#prefix).includes('*') ? 'No key has this prefix. A * is not a wildcard.'
      : this.#prefix ? 'No key has this prefix.' : 'The database has no keys.';
    this.#table.show(rows, empty ?? (this.#scan ? 'Searching…' : this.#complete ? nothing : 'No key found so far.'));

    const found = format.plural(rows.length, 'key'), paged = this.#pager.token || this.#token;
    update(this.#summary, empty ? '' : this.#scan ? 'Searching' : !this.#complete ? `Stopped after ${found}`
      : paged && rows.length > 0 ? `${found} on this page` : found);
    this.#refresher.show(this.#time);
    update(this.#toggle, this.#scan ? 'Stop' : 'Continue');
    if (this.#complete && document.activeElement === this.#toggle && !this.#table.focus()) this.element.querySelector('input').focus();
    this.#scanning.hidden = this.#complete;
  }
}

const newKeyButton = () => button('New key', createItem, {id: 'new-key', class: 'primary'});

const needListing = () => session.listingDisabled ? placeholder('Listing keys is disabled on this server', 'You can open a key by its full name under List.') : null;

// browse shows one of three modes, and the buttons that select them.
function browse(signal) {
  const modes = {
    List: signal => new KeyBrowser(signal).element,
    Tree: signal => needListing() ?? new KeyTree(signal, keyForm, list).element,
    Changes: signal => needLog('Live changes') ?? needListing() ?? new Feed(signal, keyForm).element,
  };
  const buttons = Object.keys(modes).map(name => button(name, () => select(name), {id: `mode-${name.toLowerCase()}`})), content = h('div', {});
  let mounted;

  function select(name) {
    mounted?.abort();
    mounted = new AbortController();
    remember('mode', name);
    for (const b of buttons) b.setAttribute('aria-pressed', b.textContent === name);
    content.replaceChildren(modes[name](AbortSignal.any([signal, mounted.signal])));
  }

  function list(prefix) {
    setSearch('keys', escape(fromBase64(prefix)));
    select('List');
    content.querySelector('input').focus();
  }

  select(recall('mode') ?? 'List');
  return h('div', {class: 'stack'}, h('div', {class: 'modes', role: 'group', 'aria-label': 'Show keys as'}, buttons), content);
}

export function keys(signal) {
  if (can('read')) return browse(signal);
  const view = placeholder('Browsing keys needs the read right', `You are signed in with these rights: ${session.rights.join(', ')}.`);
  if (can('write')) view.append(newKeyButton());
  return view;
}

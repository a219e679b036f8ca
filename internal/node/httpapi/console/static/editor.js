// The dialog in which an item is viewed, created, changed and deleted. Every write is conditional
// on the version that the user has seen, so repeating one is safe.

import {call, Failure, newRequestId, Reason} from './api.js';
import {equal, escape, fromBase64, showKey, toBase64, unescape} from './bytes.js';
import {button, byId, data, h, notice, setEnabled, update, verbatim} from './dom.js';
import * as format from './format.js';
import {can, outsidePrefixes, permits, session} from './session.js';
import {ValueField} from './value.js';

export const maxKeyLength = 250;

// edits dispatches "edit" with the key and its item, or null, whenever the editor learns its state.
export const edits = new EventTarget();

// keyButton shows a key, and opens it if the user may read it.
export function keyButton(key) {
  const label = data(showKey(key));
  return can('read') && permits(fromBase64(key)) ? button(label, () => new Editor().open(key), {class: 'link key'}) : label;
}

export const createItem = () => new Editor().create();

const conflicts = [Reason.casMismatch, Reason.exists, Reason.notFound];

// fetchItem returns an item, or null if the key does not exist.
async function fetchItem(key) {
  try {
    return (await call('KVService/Get', {key})).item;
  } catch (error) {
    if (error.reason === Reason.notFound) return null;
    throw error;
  }
}

const describe = item => `CAS token ${item.cas}, flags ${item.flags ?? 0}, ${item.expireTime ? `expires ${format.dateTime(item.expireTime)}` : 'no expiry'}`;

class Editor {
  #key = null;  // base64; null until a new item is stored
  #base = null; // the item that the draft started from, or null if there is none
  #busy = false;

  #title = h('h2', {id: 'editor-title'});
  #details = h('p', {class: 'muted'});
  #keyInput = h('input', {id: 'key', class: 'data', ...verbatim, input: () => this.#onRename()});
  #keyField = h('label', {hidden: true}, 'Key', this.#keyInput);
  #value = new ValueField('value', 'Value', !can('write'));
  #flags = h('input', {id: 'flags', inputmode: 'numeric', value: 0, readonly: !can('write'), ...verbatim});
  #expiry = h('select', {id: 'expiry', disabled: !can('write'), change: () => this.#showTTL()});
  #ttl = h('input', {id: 'ttl', inputmode: 'numeric', value: 3600, ...verbatim});
  #ttlField = h('label', {}, 'Seconds', this.#ttl);
  #fields = h('div', {class: 'fields', input: () => this.#message.querySelector('.good')?.remove()}, this.#keyField, this.#value.element,
    h('div', {class: 'toolbar settings'}, h('label', {}, 'Flags', this.#flags), h('label', {}, 'Expiry', this.#expiry), this.#ttlField));
  #conflict = h('div', {id: 'conflict', class: 'conflict', tabindex: -1, role: 'alert'});
  #message = h('div', {id: 'editor-message', role: 'alert'});
  #saveButton = button('Save', () => this.#save(), {id: 'save', class: 'primary', hidden: !can('write')});
  #deleteButton = button('Delete', () => this.#askToDelete(), {id: 'delete', class: 'danger', hidden: true});
  #dialog = h('dialog', {id: 'editor', 'aria-labelledby': 'editor-title', keydown: event => this.#onKey(event), cancel: event => this.#askToClose(event)},
    h('header', {}, h('div', {class: 'grow'}, this.#title, this.#details), button('Close', () => this.#askToClose(), {id: 'close'})),
    h('div', {class: 'body'}, this.#fields, this.#conflict),
    h('footer', {}, this.#message, h('div', {class: 'toolbar'}, this.#saveButton, h('span', {class: 'grow'}), this.#deleteButton)));

  constructor() {
    const opener = document.activeElement, closed = new AbortController();
    window.addEventListener('beforeunload', event => this.#dirty() && event.preventDefault(), {signal: closed.signal});
    this.#dialog.addEventListener('close', () => {
      closed.abort();
      this.#dialog.remove();
      if (!opener.isConnected) (document.querySelector('#view button.key') ?? byId('search') ?? byId('title')).focus();
    });
    this.#load(null);
    document.body.append(this.#dialog);
    this.#dialog.showModal();
  }

  create() {
    update(this.#title, 'New key');
    this.#keyField.hidden = false;
    this.#keyInput.value = this.#keyInput.defaultValue = session.prefixes.length > 0 ? escape(session.prefixes[0]) : '';
    this.#keyInput.focus();
  }

  open(key) {
    this.#setKey(key);
    this.#fields.hidden = true;
    this.#say('info', 'Loading…');
    this.#run(async () => {
      const item = await fetchItem(key);
      this.#announce(key, item);
      this.#load(item);
      if (item) this.#say();
      else this.#say('info', 'This key does not exist. It may have been deleted or have expired.');
      this.#fields.hidden = false;
      this.#value.area.focus();
    });
  }

  #setKey(key) {
    this.#key = key;
    this.#keyField.hidden = true;
    update(this.#title, data(showKey(key)));
  }

  // load replaces the draft by item.
  #load(item) {
    this.#value.bytes = fromBase64(item?.value);
    this.#flags.value = item?.flags ?? 0;
    this.#rebase(item);
    this.#expiry.selectedIndex = 0;
    this.#showTTL();
  }

  // rebase makes item the version that the next write replaces, and keeps what the user has changed.
  #rebase(item) {
    const chosen = this.#expiry.selectedIndex > 0 ? this.#expiry.value : null;
    if (item && this.#flags.value === String(this.#base?.flags ?? 0)) this.#flags.value = item.flags ?? 0;
    this.#base = item;
    const current = item?.expireTime && h('option', {value: 'keep'}, `At ${format.dateTime(item.expireTime)}`);
    update(this.#expiry, current, h('option', {value: 'never'}, 'Never'), h('option', {value: 'ttl'}, 'After…'));
    this.#expiry.value = chosen ?? this.#expiry.options[0].value;
    update(this.#details, item && `CAS token ${item.cas}`);
    this.#deleteButton.hidden = !item || !can('write');
    this.#conflict.replaceChildren();
  }

  #showTTL() { this.#ttlField.hidden = this.#expiry.value !== 'ttl'; }

  #dirty() {
    return this.#value.differsFrom(fromBase64(this.#base?.value)) || this.#flags.value !== String(this.#base?.flags ?? 0) ||
      this.#expiry.selectedIndex > 0 || this.#key === null && this.#keyInput.value !== this.#keyInput.defaultValue;
  }

  #announce(key, item) { edits.dispatchEvent(new CustomEvent('edit', {detail: {key, item: item && {...item, value: undefined}}})); }

  // say shows a message with buttons, and focuses the first one. Without arguments, it clears the message.
  #say(kind, text, ...buttons) {
    const focused = this.#message.contains(document.activeElement);
    this.#message.replaceChildren(...kind ? [notice(kind, h('span', {class: 'grow'}, text), buttons)] : []);
    (buttons[0] ?? (focused ? this.#value.area : null))?.focus();
  }

  #onKey(event) {
    if (event.key === 'Escape') this.#askToClose(event); // a browser ignores preventDefault on a second cancel event
    else if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) {
      event.preventDefault();
      if (can('write')) this.#saveButton.click();
    } else if (event.key === 'Enter' && event.target === this.#keyInput && !event.isComposing) {
      event.preventDefault();
      this.#value.area.focus();
    }
  }

  // onRename withdraws the offer to overwrite, which is about the key that was entered before.
  #onRename() {
    this.#conflict.replaceChildren();
    this.#setBusy(this.#busy);
  }

  #askToClose(event) {
    if (event && event.target.type === 'file') return; // its picker was canceled
    event?.preventDefault();
    if (!this.#dirty()) return this.#dialog.close();
    this.#say('warning', 'Your changes are not saved.', button('Keep editing', () => this.#say()), button('Discard them', () => this.#dialog.close(), {class: 'danger'}));
  }

  // run runs one action at a time, and shows its error.
  async #run(action) {
    if (this.#busy) return;
    this.#setBusy(true);
    try {
      await action();
    } catch (error) {
      if (!(error instanceof Failure || error instanceof SyntaxError)) throw error;
      this.#say('error', this.#fields.hidden ? error.message : `Nothing was changed. ${error.message}`);
    } finally {
      this.#setBusy(false);
    }
  }

  #setBusy(busy) {
    this.#busy = this.#keyInput.readOnly = busy;
    this.#dialog.setAttribute('aria-busy', busy);
    for (const b of [this.#saveButton, this.#deleteButton]) setEnabled(b, !busy && !this.#fields.hidden && !this.#conflict.hasChildNodes());
  }

  // draft returns the arguments of a Put. It throws a SyntaxError that names an invalid field.
  #draft() {
    const key = this.#key === null ? unescape(this.#keyInput.value) : fromBase64(this.#key), value = this.#value.bytes;
    const flags = this.#flags.value.trim(), ttl = this.#expiry.value === 'ttl' ? this.#ttl.value.trim() : null;
    const require = (holds, message) => {
      if (!holds) throw new SyntaxError(message);
    };
    require(key.length > 0 && key.length <= maxKeyLength, `A key must have 1 to ${maxKeyLength} bytes.`);
    require(permits(key), outsidePrefixes());
    require(key.length + value.length <= session.maxItemSize, `An item may have at most ${format.plural(session.maxItemSize, 'byte')}, including its key.`);
    require(/^\d{1,10}$/.test(flags) && flags < 2 ** 32, 'The flags must be a number from 0 to 4294967295.');
    require(ttl === null || /^\d{1,9}$/.test(ttl) && ttl > 0, 'The expiry must be a number of seconds from 1 to 999999999.');
    return {key: toBase64(key), value: toBase64(value), flags: Number(flags), ...ttl && {ttl: `${Number(ttl)}s`}};
  }

  #save() {
    this.#run(async () => {
      const request = this.#draft(), base = this.#base;
      this.#say('info', 'Saving…');
      Object.assign(request, base ? {ifCas: base.cas} : {ifExists: false});
      // A touch changes the expiry but not the CAS token, so an untouched expiry is read again.
      if (base && this.#expiry.selectedIndex === 0) request.expireTime = (can('read') ? await fetchItem(request.key) : base)?.expireTime;
      await this.#write('KVService/Put', request, ({cas}) => {
        const expireTime = request.ttl ? new Date(Date.now() + 1000 * format.seconds(request.ttl)).toISOString() : request.expireTime;
        this.#saved({key: request.key, value: request.value, flags: request.flags, cas, expireTime, size: fromBase64(request.value).length}, 'Saved.');
      });
    });
  }

  // saved leaves the value field alone, since the user may have typed on.
  #saved(item, text) {
    if (this.#key === null) this.#value.area.focus();
    this.#setKey(item.key);
    this.#announce(item.key, item);
    this.#expiry.selectedIndex = 0;
    this.#flags.value = item.flags ?? 0;
    this.#rebase(item);
    this.#showTTL();
    this.#value.showSize(item.size ?? 0);
    this.#say('good', this.#dirty() ? `${text} Your later changes are not saved.` : text);
  }

  #askToDelete() {
    const remove = () => this.#run(() => this.#write('KVService/Delete', {key: this.#key, ifCas: this.#base.cas}, () => {
      this.#announce(this.#key, null);
      this.#dialog.close();
    }));
    this.#say('warning', 'Delete this item? That cannot be undone.', button('Cancel', () => this.#say()), button('Delete it', remove, {id: 'confirm', class: 'danger'}));
  }

  // write sends a request and calls done with the response. A retry sends the same request ID.
  async #write(procedure, request, done, retrying = false) {
    if (!session.cache) request.requestId ??= newRequestId();
    let response;
    try {
      response = await call(procedure, request);
    } catch (error) {
      if (conflicts.includes(error.reason)) return this.#showConflict(request, retrying);
      if (error.notExecuted && !retrying) throw error;
      return this.#say('warning', `Outcome unknown: the change may or may not have been made. ${error.message} It is safe to retry.`,
        button('Retry', () => this.#run(() => this.#write(procedure, request, done, true)), {id: 'retry'}));
    }
    done(response);
  }

  // showConflict shows the server's version beside the draft, and lets the user choose.
  async #showConflict(request, retrying) {
    const deleting = !('value' in request), maybe = retrying ? 'Your first attempt may have succeeded before that. ' : '';
    if (!can('read')) return this.#say('error', `This key exists or has changed, and you may not read it. ${maybe}`);
    let theirs;
    try {
      theirs = await fetchItem(request.key);
    } catch (error) {
      return this.#say('error', `The item has changed on the server, and cannot be read. ${maybe}${error.message}`);
    }
    this.#announce(request.key, theirs);
    if (deleting && !theirs) return this.#dialog.close();
    if (retrying && !deleting && theirs && equal(fromBase64(theirs.value), fromBase64(request.value)) && (theirs.flags ?? 0) === request.flags) {
      return this.#saved(theirs, 'The server has your version.');
    }

    const choose = (label, id, action) => button(label, () => {
      if (this.#busy) return;
      action();
      this.#setBusy(this.#busy);
      this.#value.area.focus();
    }, {id});
    // An item that is created again keeps what is left of its lifetime.
    const lostExpiry = !theirs && this.#expiry.value === 'keep', left = Math.ceil((new Date(this.#base?.expireTime) - Date.now()) / 1000);
    const label = theirs ? 'Overwrite with my version' : lostExpiry && left <= 0 ? 'Create it again without expiry' : 'Create it again';
    const overwrite = choose(label, 'overwrite', () => {
      if (lostExpiry && left > 0) [this.#expiry.value, this.#ttl.value] = ['ttl', left];
      this.#setKey(request.key);
      this.#rebase(theirs);
      this.#showTTL();
      this.#save();
    });
    const adopt = choose('Discard my version', 'adopt', () => {
      this.#setKey(request.key);
      this.#load(theirs);
    });
    const rename = this.#key === null && choose('Use another key', 'rename', () => this.#conflict.replaceChildren());
    const current = new ValueField('theirs', 'Value on the server', true);
    current.bytes = fromBase64(theirs?.value);
    const what = !theirs ? 'The item was deleted or has expired.' : this.#base ? 'The item has changed since you opened it.' : 'This key already exists.';
    this.#say();
    this.#conflict.replaceChildren(h('div', {class: 'stack'},
      notice('warning', h('span', {}, h('b', {}, deleting ? 'Not deleted. ' : 'Not saved. '), `${what} ${maybe}Your version is still above.`)),
      theirs && [current.element, h('p', {class: 'muted'}, describe(theirs))], h('div', {class: 'toolbar'}, !deleting && overwrite, adopt, rename,
        deleting && choose('Keep editing my version', 'keep', () => this.#conflict.replaceChildren()))));
    this.#conflict.focus();
  }
}

// The dialog in which an item is viewed, created, changed and deleted. Every write is conditional
// on the version that the user has seen, so repeating one is safe.

import {call, Failure, newRequestId, Reason} from './api.js';
import {escape, fromBase64, showKey, toBase64, unescape} from './bytes.js';
import {button, byId, data, h, notice, setEnabled, update, verbatim} from './dom.js';
import * as format from './format.js';
import {explain} from './held.js';
import {can, outsidePrefixes, permits, secondsSince, serverTime, session} from './session.js';
import {Settings} from './settings.js';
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

const unknownOutcome = 'Outcome unknown: the change may or may not have been made.';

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

const isResultOf = (put, item) => put.value === (item.value ?? '') && put.flags === (item.flags ?? 0) &&
  Boolean(put.ttl ?? put.expireTime) === Boolean(item.expireTime);

function require(holds, message) {
  if (!holds) throw new SyntaxError(message);
}

class Editor {
  #key = null;  // base64; null until a new item is stored
  #base = null; // the item that the draft started from, or null if there is none
  #busy = false;
  #unsettled = null; // the latest write, while any write may have had an effect that the editor has not seen

  #title = h('h2', {id: 'editor-title'});
  #details = h('p', {class: 'muted'});
  #keyInput = h('input', {id: 'key', class: 'data', ...verbatim, input: () => this.#onRename()});
  #keyField = h('label', {hidden: true}, 'Key', this.#keyInput);
  #value = new ValueField('value', 'Value', !can('write'));
  #settings = new Settings();
  #fields = h('div', {class: 'fields', input: () => this.#message.querySelector('.good')?.remove()},
    this.#keyField, this.#value.element, this.#settings.element);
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
    const needed = () => this.#dialog.isConnected && (this.#unsettled || this.#dirty());
    window.addEventListener('beforeunload', event => void (needed() && event.preventDefault()), {signal: closed.signal});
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
    this.#settings.load(item);
    this.#rebase(item);
  }

  // rebase makes item the version that the next write replaces.
  #rebase(item) {
    this.#base = item;
    update(this.#details, item && `CAS token ${item.cas}`);
    this.#deleteButton.hidden = !item || !can('write');
    this.#conflict.replaceChildren();
  }

  #dirty() {
    return this.#value.differsFrom(fromBase64(this.#base?.value)) || this.#settings.changed ||
      this.#key === null && this.#keyInput.value !== this.#keyInput.defaultValue;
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
    if (this.#unsettled) {
      const stay = this.#busy ? button('Wait', () => this.#say('info', 'Waiting for the server…')) : this.#retryButton();
      return this.#say('warning', unknownOutcome, stay, button('Close anyway', () => this.#dialog.close(), {id: 'close-anyway', class: 'danger'}));
    }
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
      const text = error instanceof Failure ? await explain(error, {key: this.#currentKey()}) : [error.message];
      if (this.#fields.hidden) this.#say('error', text, button('Try again', () => this.open(this.#key), {id: 'retry'}));
      else this.#say('error', ['This attempt changed nothing. ', ...text]);
    } finally {
      this.#setBusy(false);
    }
  }

  #setBusy(busy) {
    this.#busy = busy;
    this.#keyInput.readOnly = busy || this.#unsettled !== null;
    this.#dialog.setAttribute('aria-busy', busy);
    for (const b of [this.#saveButton, this.#deleteButton]) setEnabled(b, !busy && !this.#fields.hidden && !this.#conflict.hasChildNodes());
  }

  #currentKey() { return this.#key ?? toBase64(unescape(this.#keyInput.value)); }

  // draft returns what the form shows, as arguments of a Put. It throws a SyntaxError that names an invalid field.
  #draft() {
    const key = fromBase64(this.#currentKey()), value = this.#value.bytes;
    require(key.length > 0 && key.length <= maxKeyLength, `A key must have 1 to ${maxKeyLength} bytes.`);
    require(permits(key), outsidePrefixes());
    require(key.length + value.length <= session.maxItemSize, `An item may have at most ${format.plural(session.maxItemSize, 'byte')}, including its key.`);
    this.#value.check();
    return {key: toBase64(key), value: toBase64(value), ...this.#settings.read()};
  }

  // save stores the draft if the key still has the version replaced, or none if that is null.
  #save(replaced = this.#base) {
    this.#run(async () => {
      const draft = this.#draft(), expiryChoice = this.#settings.expiryChoice;
      this.#say('info', 'Saving…');
      if (replaced !== this.#base) {
        require(!draft.expireTime || secondsSince(draft.expireTime) < 0, 'The expiry has passed. Choose another one.');
      } else if (this.#settings.keepsExpiry && can('read')) { // a touch changes the expiry but not the CAS token
        draft.expireTime = (await fetchItem(draft.key))?.expireTime;
      }
      if (!this.#dialog.open) return;
      this.#conflict.replaceChildren();
      const expireTime = draft.ttl ? new Date(serverTime() + 1000 * format.seconds(draft.ttl)).toISOString() : draft.expireTime;
      await this.#write({
        procedure: 'KVService/Put', request: {...draft, ...replaced ? {ifCas: replaced.cas} : {ifExists: false}},
        done: (known, text = 'Saved.') => this.#saved({...draft, expireTime, size: fromBase64(draft.value).length, ...known}, expiryChoice, text),
      });
    });
  }

  // saved keeps what the user has typed since the write was sent.
  #saved(item, expiryChoice, text) {
    if (this.#key === null) this.#value.area.focus();
    this.#setKey(item.key);
    this.#announce(item.key, item);
    this.#settings.rebase(item, expiryChoice);
    this.#rebase(item);
    this.#value.showSize(item.size);
    this.#say('good', [text, item.expireTime && ` It expires at ${format.dateTime(item.expireTime)}.`, this.#dirty() && ' Your later changes are not saved.']);
  }

  #askToDelete() {
    const done = () => {
      this.#announce(this.#key, null);
      this.#dialog.close();
    };
    const remove = () => this.#run(() => {
      this.#say('info', 'Deleting…');
      return this.#write({procedure: 'KVService/Delete', request: {key: this.#key, ifCas: this.#base.cas}, done});
    });
    this.#say('warning', 'Delete this item? That cannot be undone.', button('Cancel', () => this.#say()), button('Delete it', remove, {id: 'confirm', class: 'danger'}));
  }

  #retryButton() { return button('Retry', () => this.#run(() => this.#write(this.#unsettled)), {id: 'retry'}); }

  // write sends a request and calls done with the response. A retry sends the same request ID.
  async #write(write) {
    const {procedure, request, done} = write, inDoubt = this.#unsettled !== null;
    if (!session.cache) request.requestId ??= newRequestId();
    this.#unsettled = write;
    let response;
    try {
      response = await call(procedure, request);
    } catch (error) {
      if (error.notExecuted && !inDoubt) this.#unsettled = null;
      if (conflicts.includes(error.reason)) return this.#showConflict(write, inDoubt);
      if (!this.#unsettled) throw error;
      const outcome = error.notExecuted ? 'Outcome unknown: this attempt changed nothing, but an earlier one may have.' : unknownOutcome;
      return this.#say('warning', [`${outcome} `, ...await explain(error, request), ' It is safe to retry.'], this.#retryButton());
    }
    this.#unsettled = null;
    done(response);
  }

  // showConflict shows the server's version beside the draft, and lets the user choose.
  async #showConflict({request, done}, inDoubt) {
    const deleting = !('value' in request), maybe = inDoubt ? 'An earlier attempt of yours may have succeeded. ' : '';
    if (!can('read')) return this.#say('error', `This key exists or has changed, and you may not read it. ${maybe}`);
    let theirs;
    try {
      theirs = await fetchItem(request.key);
    } catch (error) {
      return this.#say('error', [`The item has changed on the server, and cannot be read. ${maybe}`, ...await explain(error, request)]);
    }
    this.#unsettled = null;
    this.#announce(request.key, theirs);
    if (deleting && !theirs) return done();
    if (inDoubt && !deleting && theirs && isResultOf(request, theirs)) return done(theirs, 'The server has your version.');

    const choose = (label, id, action) => button(label, () => {
      if (this.#busy) return;
      action();
      this.#setBusy(this.#busy);
      this.#value.area.focus();
    }, {id});
    const overwrite = choose(theirs ? 'Overwrite with my version' : 'Create it again', 'overwrite', () => this.#save(theirs));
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

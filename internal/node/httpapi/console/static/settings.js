// The fields for the flags and the expiry of an item.

import {h, update, verbatim} from './dom.js';
import * as format from './format.js';
import {can} from './session.js';

export class Settings {
  #item = null; // the version that the fields are compared with, or null

  #flags = h('input', {id: 'flags', inputmode: 'numeric', readonly: !can('write'), ...verbatim});
  #expiry = h('select', {id: 'expiry', disabled: !can('write'), change: () => this.#select(this.#expiry.value)});
  #ttl = h('input', {id: 'ttl', inputmode: 'numeric', value: 3600, ...verbatim});
  #ttlField = h('label', {}, 'Seconds', this.#ttl);
  element = h('div', {class: 'toolbar settings'}, h('label', {}, 'Flags', this.#flags), h('label', {}, 'Expiry', this.#expiry), this.#ttlField);

  // load shows the settings of item, which may be null.
  load(item) {
    this.#flags.value = item?.flags ?? 0;
    this.rebase(item, this.expiryChoice);
  }

  // rebase makes item the version to compare with. It resets the expiry if that still is usedChoice.
  rebase(item, usedChoice) {
    const chosen = this.expiryChoice === usedChoice ? null : this.#expiry.value;
    const keep = item && h('option', {value: 'keep'}, `Unchanged (${item.expireTime ? format.dateTime(item.expireTime) : 'never'})`);
    this.#item = item;
    update(this.#expiry, keep, h('option', {value: 'never'}, 'Never'), h('option', {value: 'ttl'}, 'After…'));
    this.#select(chosen ?? this.#expiry.options[0].value);
  }

  #select(value) {
    this.#expiry.value = value;
    this.#ttlField.hidden = value !== 'ttl';
  }

  // expiryChoice is a string that changes with the fields of the expiry.
  get expiryChoice() { return `${this.#expiry.value} ${this.#ttl.value}`; }

  get keepsExpiry() { return this.#expiry.value === 'keep'; }

  get changed() { return Number(this.#flags.value) !== (this.#item?.flags ?? 0) || this.#expiry.selectedIndex > 0; }

  // read returns what the fields show, as arguments of a Put. It throws a SyntaxError that names an invalid field.
  read() {
    const flags = this.#flags.value.trim(), ttl = this.#ttl.value.trim();
    if (!/^\d{1,10}$/.test(flags) || flags >= 2 ** 32) throw new SyntaxError('The flags must be a number from 0 to 4294967295.');
    if (this.#expiry.value !== 'ttl') return {flags: Number(flags), expireTime: this.keepsExpiry ? this.#item.expireTime : undefined};
    if (!/^\d{1,9}$/.test(ttl) || Number(ttl) === 0) throw new SyntaxError('The expiry must be a number of seconds from 1 to 999999999.');
    return {flags: Number(flags), ttl: `${Number(ttl)}s`};
  }
}

// Counts the keys and messages with a prefix, by the next segment of their names.

import {call} from './api.js';
import {decode, fromBase64, toBase64, utf8} from './bytes.js';
import {serverTime, session} from './session.js';

const maxChildren = 5000, mailboxPageSize = 1000;

const zero = () => ({keys: 0, messages: 0, bytes: 0});

export function add(sum, {keys = 0, messages = 0, bytes = 0} = {}) {
  sum.keys += Number(keys);
  sum.messages += messages;
  sum.bytes += Number(bytes);
  return sum;
}

// A Tally adds up the pages of CountKeys, and then those of ListMailboxes.
export class Tally {
  children = new Map(); // counts, by prefix
  leaves = zero();      // the keys without a further delimiter
  mailboxes = zero();   // likewise
  overflow = zero();
  total = zero();
  time = serverTime();
  progress = 0;
  complete = false;
  approximate = false; // some keys of the children may be in overflow

  #token = '';
  #hasKeys = false; // all keys are counted

  constructor(prefix) { this.prefix = prefix; }

  async addNextPage(delimiters, signal) {
    const name = session.cache ? null : decode(fromBase64(this.prefix)), pageToken = this.#token;
    if (this.#hasKeys) {
      this.#addMailboxes(await call('MailboxService/ListMailboxes', {prefix: name, pageSize: mailboxPageSize, pageToken}, {signal}), name, delimiters);
    } else {
      this.#addKeys(await call('TreeService/CountKeys', {prefix: this.prefix, delimiters, pageToken}, {signal, timeout: 30000}));
    }
    this.total = [...this.children.values(), this.leaves, this.mailboxes, this.overflow].reduce(add, zero());
    if (this.#token !== '') return;
    this.complete = this.#hasKeys || name === null;
    this.#hasKeys = true;
  }

  #child(prefix) {
    if (!this.children.has(prefix) && this.children.size < maxChildren) this.children.set(prefix, zero());
    return this.children.get(prefix) ?? this.overflow;
  }

  #addKeys({branches = [], leaves, overflow, nextPageToken = '', progress = 0}) {
    for (const {prefix, count} of branches) add(this.#child(prefix), count);
    add(this.leaves, leaves);
    add(this.overflow, overflow);
    this.approximate ||= overflow?.keys > 0 && this.#token + nextPageToken !== '';
    this.#token = nextPageToken;
    this.progress = progress;
  }

  #addMailboxes({mailboxes = [], nextPageToken = ''}, prefix, delimiters) {
    for (const {name, messages, memoryBytes} of mailboxes.filter(mailbox => mailbox.messages > 0)) {
      const end = name.split('').findIndex((character, i) => i >= prefix.length && delimiters.includes(character));
      add(end < 0 ? this.mailboxes : this.#child(toBase64(utf8(name.slice(0, end + 1)))), {messages, bytes: memoryBytes});
    }
    this.#token = nextPageToken;
  }
}

// Retries, moves and discards messages. Each is leased first, and then acknowledged and sent again in one
// transaction, so an interruption loses or duplicates none.

import {confirm} from './actions.js';
import {call, Failure, Reason} from './api.js';
import {showName} from './bytes.js';
import {button, data, h, verbatim} from './dom.js';
import * as format from './format.js';

const lease = '60s', maxBatch = 64;

// maxBodies limits the bodies in one transaction, in characters of base64. A larger one goes alone.
const maxBodies = 4 << 20;

const deadSuffix = ':dead';

const take = (mailbox, number) => call('MailboxService/Take', {mailbox, number, ttl: lease});

// commit removes leased messages, sends them to the mailbox target if there is one, and calls count with the number
// in each transaction. After an error, it gives the others back.
async function commit(messages, target, count) {
  while (messages.length > 0) {
    let length = 0;
    const part = messages.filter(({body = ''}, i) => (length += body.length) <= maxBodies || i === 0);
    const operations = part.flatMap(({lease, body}) => [{ack: {lease}}, ...target ? [{send: {mailbox: target, body}}] : []]);
    try {
      await call('TransactionService/Execute', {operations});
    } catch (error) {
      await Promise.allSettled(messages.map(({lease, delay}) => call('QueueService/ReleaseAfter', {lease, delay, yield: true})));
      throw error;
    }
    messages = messages.slice(part.length);
    count(part.length);
  }
}

async function removeOne(mailbox, {number, delay}, target, count) {
  let message;
  try {
    message = await take(mailbox, number);
  } catch (error) {
    throw error.reason === Reason.busy ? new Failure('the message is gone, or a worker has leased it', error.reason, true) : error;
  }
  await commit([{...message, delay}], target, count);
}

// removeReady removes up to limit messages, oldest first. Its first batch has one, so that a refusal reorders no others.
async function removeReady(mailbox, limit, target, count) {
  for (let size = 1; limit > 0; size = Math.min(2 * size, maxBatch)) {
    const results = await Promise.allSettled(Array.from({length: Math.min(size, limit)}, () => take(mailbox)));
    const messages = results.map(result => result.value).filter(Boolean);
    const error = results.map(result => result.reason).find(error => error && error.reason !== Reason.busy);
    await commit(messages.sort((a, b) => Number(BigInt(a.token) - BigInt(b.token))), target, count);
    if (error) throw error;
    if (messages.length < results.length) return;
    limit -= messages.length;
  }
}

// buttons returns those that move and discard a selection of messages. what names it, and remove(target, count)
// removes it. changed is called after each attempt.
function buttons(mailbox, {suffix = '', what, note, idempotent, remove}, changed) {
  const origin = mailbox.endsWith(deadSuffix) ? mailbox.slice(0, -deadSuffix.length) : '', move = origin ? 'Retry' : 'Move';
  const ask = (verb, options) => confirm({title: [`${verb} ${what} of `, data(showName(mailbox)), '?'], verb, idempotent, ...options});

  async function act(target, report) {
    let removed = 0;
    const result = () => target ? [`Sent ${format.plural(removed, 'message')} to `, data(showName(target)), '.']
      : [`Discarded ${format.plural(removed, 'message')}.`];
    try {
      await remove(target, n => {
        removed += n;
        report(result());
      });
    } finally {
      changed();
    }
    return result();
  }

  function askToMove() {
    const input = h('input', {id: 'target', class: 'data', value: origin, ...verbatim});
    ask(move, {
      kind: 'primary', field: h('label', {}, 'Send to the mailbox', input),
      consequences: ['A message that is sent again joins the back of the queue, with a new number and no failed attempts.', note],
      async act(report) {
        if (input.value === '') throw new Failure('enter the name of a mailbox', undefined, true);
        return act(input.value, report);
      },
    });
  }

  const askToDiscard = () => ask('Discard', {consequences: ['That cannot be undone.', note], act: report => act(null, report)});
  return [
    button(move + suffix, askToMove, {class: 'move', 'aria-label': `${move} ${what}`}),
    button(`Discard${suffix}`, askToDiscard, {class: 'danger', 'aria-label': `Discard ${what}`}),
  ];
}

// messageButtons act on a PeekedMessage.
export const messageButtons = (mailbox, message, changed) => message.state === 'STATE_LEASED' ? [] : buttons(mailbox, {
  what: `message ${message.number}`, remove: (target, count) => removeOne(mailbox, message, target, count),
}, changed);

// mailboxButtons act on as many messages as are ready in a Mailbox, so they end however fast others arrive.
export function mailboxButtons({name, messages = 0, leased = 0, delayed = 0}, changed) {
  const ready = messages - leased - delayed;
  return ready <= 0 ? [] : buttons(name, {
    suffix: ' all', what: `the ${format.plural(ready, 'ready message')}`, idempotent: false,
    note: 'This starts with the oldest message. Leased and delayed ones stay. Keep this page open until it has ended.',
    remove: (target, count) => removeReady(name, ready, target, count),
  }, changed);
}

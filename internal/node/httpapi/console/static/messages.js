// The buttons that retry, move and discard messages.

import {confirm} from './actions.js';
import {call, Failure} from './api.js';
import {showName} from './bytes.js';
import {button, data, h, verbatim} from './dom.js';
import * as format from './format.js';

const deadSuffix = ':dead';

// remove calls RemoveMessages for each page, and returns the result as text. The pages grow with their success, because a
// message that the target refuses counts as delivered.
async function remove(request, {report, signal}) {
  let removed = 0, skipped = 0;
  const result = () => [
    ...request.target === undefined ? [`Discarded ${format.plural(removed, 'message')}.`]
      : [`Sent ${format.plural(removed, 'message')} to `, data(showName(request.target)), '.'],
    skipped > 0 && ` Left ${format.plural(skipped, 'leased or delayed message')} in place.`,
  ];
  for (let {after} = request, pageSize = 1; after !== undefined && !signal.aborted;) {
    const page = await call('BacklogService/RemoveMessages', {...request, after, pageSize});
    removed += page.removed ?? 0;
    skipped += page.skipped ?? 0;
    after = page.nextAfter;
    pageSize = 2 * page.removed || pageSize;
    if (removed > 0) report(result());
  }
  if (removed > 0) return result();
  throw new Failure(skipped > 0 ? 'only leased or delayed messages were found' : 'no such message is left', undefined, true);
}

// buttons returns those that move and discard the messages in range, which has fields of a RemoveMessagesRequest.
// changed is called after each attempt.
function buttons(range, {suffix = '', what, note}, changed) {
  const {mailbox} = range, origin = mailbox.endsWith(deadSuffix) ? mailbox.slice(0, -deadSuffix.length) : '';
  const ask = (verb, consequence, field, options) => confirm({
    title: [`${verb} ${what} of `, data(showName(mailbox)), '?'], verb, consequences: [consequence, note], stoppable: true,
    noEffect: 'This attempt removed no message.', ...options,
    act: progress => remove({...range, target: field?.value}, progress).finally(changed),
  });
  const move = origin ? 'Retry' : 'Move';

  function askToMove() {
    const input = h('input', {id: 'target', class: 'data', value: origin, ...verbatim});
    ask(move, 'A message that is sent again joins the back of the queue, with a new number and no failed attempts.', input,
      {kind: 'primary', field: h('label', {}, 'Send to the mailbox', input)});
  }

  return [
    button(move + suffix, askToMove, {class: 'move', 'aria-label': `${move} ${what}`}),
    button(`Discard${suffix}`, () => ask('Discard', 'That cannot be undone.'), {class: 'danger', 'aria-label': `Discard ${what}`}),
  ];
}

// messageButtons act on a PeekedMessage.
export const messageButtons = (mailbox, {number, state}, changed) => state === 'STATE_LEASED' ? []
  : buttons({mailbox, after: String(BigInt(number) - 1n), last: number, delayed: true}, {what: `message ${number}`}, changed);

// mailboxButtons act on the messages that a Mailbox had when it was listed.
export const mailboxButtons = ({name, messages = 0, lastNumber}, changed) => messages === 0 || !lastNumber ? []
  : buttons({mailbox: name, after: '0', last: lastNumber}, {
    suffix: ' all', what: `the ${format.plural(messages, 'message')}`,
    note: 'Messages that are leased or delayed stay, and so do those that have arrived since the list was read.',
  }, changed);

// What an administrator can do. Each action is a button that asks for confirmation, and is safe to repeat.

import {call, Failure, Reason} from './api.js';
import {showName} from './bytes.js';
import {button, byId, data, h, notice, setEnabled, update} from './dom.js';
import * as format from './format.js';
import {can} from './session.js';

// confirm opens a dialog that states the consequences, and may have a field. If the user agrees, it calls act, and
// shows the text that this returns. A stoppable action has several steps. It passes its progress to report, and
// takes no further step once signal says that the dialog is closed.
export function confirm({title, consequences, field, verb, kind = 'danger', stoppable = false, noEffect = 'This attempt changed nothing.', act}) {
  const opener = document.activeElement, closed = new AbortController();
  const message = h('div', {role: 'alert'}), progress = h('p', {id: 'action-progress'});
  const cancel = button('Cancel', () => dialog.close(), {id: 'cancel-action', autofocus: true});
  const agree = button(verb, event => event.detail <= 1 && run(), {id: 'confirm-action', class: kind}); // it can open under a double click
  const dialog = h('dialog', {id: 'action', 'aria-labelledby': 'action-title', 'aria-describedby': 'action-text', close, keydown},
    h('h2', {id: 'action-title'}, title), h('div', {id: 'action-text', class: 'stack'}, consequences.map(text => h('p', {}, text))),
    field, progress, message, h('div', {class: 'toolbar'}, cancel, agree));
  let inDoubt = false; // an attempt has had an unknown outcome

  function close() {
    closed.abort();
    dialog.remove();
    if (!opener.isConnected) (document.querySelector('dialog[open] [autofocus]') ?? byId('title')).focus();
  }

  function keydown(event) {
    if (event.key !== 'Enter' || !event.target.matches('input') || event.isComposing || agree.hidden) return;
    event.preventDefault();
    agree.click();
  }

  function describe(error) {
    if (!error.notExecuted) return notice('warning', `Outcome unknown. ${error.message} It is safe to retry.`);
    if (inDoubt) return notice('warning', `An earlier attempt may have succeeded. ${error.message}`);
    return notice('error', `${progress.hasChildNodes() ? 'The rest was not done.' : noEffect} ${error.message}`);
  }

  async function run() {
    setEnabled(agree, false);
    update(cancel, 'Close');
    update(progress);
    update(message, notice('info', `Waiting for the server. Closing this dialog ${stoppable ? 'stops the action after its current step' : 'does not stop the action'}.`));
    cancel.focus();
    try {
      const result = await act({report: text => update(progress, text), signal: closed.signal});
      update(message, notice('good', h('span', {}, result, inDoubt && stoppable && ' An earlier attempt may have done more.')));
      update(progress);
      agree.hidden = true;
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      update(message, describe(error));
      inDoubt ||= !error.notExecuted;
      update(agree, 'Try again');
      agree.hidden = [Reason.leaseLost, Reason.decided].includes(error.reason);
      setEnabled(agree, true);
    }
  }

  document.body.append(dialog);
  dialog.showModal();
}

// actionColumn returns the columns to add to a table: one for a user with all the rights, or none.
// A table keeps a button that equals its replacement, so the label of each names its exact target.
export const actionColumn = (rights, cell) => rights.every(can) ? [{title: h('span', {class: 'hidden'}, 'Action'), class: 'number action', cell}] : [];

// The API replaces invalid UTF-8 in a name, so a call with such a name would miss its target.
export const byName = cell => row => row.name.includes('\ufffd') ? h('span', {class: 'muted'}, 'Not UTF-8: use the CLI') : cell(row);

export const releaseColumn = () => actionColumn(['admin', 'write'], byName(({name, fence}) => button('Release', () => confirm({
  title: ['Release the lock ', data(showName(name)), '?'], verb: 'Release lock',
  consequences: [
    `This ends the grant with fencing token ${fence}, including any locks acquired together with this one. The next waiter gets the lock at once.`,
    'The holder finds out only when it next renews the lease. Until then it may keep working, and only writes that check the fencing token are refused.',
  ],
  async act() {
    await call('LockService/Unlock', {name, fence});
    return 'The lock was released.';
  },
}), {class: 'danger', 'aria-label': `Release ${showName(name)}, fencing token ${fence}`})));

// settleButton ends a prepared transaction. verb is also the name of the method.
const settleButton = ({name, prepareTime}, verb, result, consequences) => button(verb, () => confirm({
  title: [`${verb} the transaction `, data(showName(name)), '?'], verb: `${verb} transaction`, consequences,
  async act() {
    // While the dialog was open, it may have ended, and another user may have reused the name.
    const {transactions = []} = await call('TransactionService/ListPrepared');
    if (!transactions.some(t => t.name === name && t.prepareTime === prepareTime)) throw new Failure('the transaction has already ended', Reason.decided, true);
    await call(`TransactionService/${verb}`, {name});
    return result;
  },
}), {class: 'danger', 'aria-label': `${verb} ${showName(name)}, prepared at ${prepareTime}`});

export const settleColumn = () => actionColumn(['admin', 'write'], byName(row => [
  settleButton(row, 'Commit', 'The transaction was committed.', [
    `This applies its changes and frees ${format.plural(row.keyCount, 'key')}. It cannot be undone.`,
    'Unless its transaction manager has decided to commit, other databases may discard their parts. Restart the manager instead if you can.',
  ]),
  settleButton(row, 'Abort', 'The transaction was aborted.', [
    `This discards its changes and frees ${format.plural(row.keyCount, 'key')}. It can never be committed afterwards.`,
    'If its transaction manager has decided to commit, other databases may apply their parts without this one. Restart the manager instead if you can.',
  ]),
]));

export const transferColumn = () => actionColumn(['admin'], ({id, shard, role, ready}) => {
  const leader = shard === undefined ? 'the leader' : `the leader of shard ${shard}`, label = `Make node ${id} ${leader}`;
  return role === 'follower' && ready && button('Make leader', () => confirm({
    title: `${label}?`, verb: 'Transfer leadership', kind: 'primary',
    consequences: ['Requests pause briefly while the current leader hands over. No acknowledged write or lock is lost, but key listings and backups in progress may have to start again.'],
    async act() {
      await call('AdminService/TransferLeadership', {node: id, shard}, {timeout: 60000});
      return `Node ${id} is now ${leader}.`;
    },
  }), {'aria-label': label});
});

// writer names the nodes that write the snapshot.
export const snapshotButton = writer => can('admin') && button('Take a snapshot', () => confirm({
  title: 'Take a snapshot?', verb: 'Take snapshot', kind: 'primary',
  consequences: [
    `${writer} writes all its data to its data directory and truncates the write-ahead log, which shortens the next start. This is not a backup.`,
    'It needs disk space for a copy of the data, and can slow down writes. Watchers that are far behind may have to start again.',
  ],
  async act() {
    const {position, bytes} = await call('AdminService/TakeSnapshot', {}, {timeout: 3600000});
    return `Wrote a snapshot of ${format.size(bytes)} at position ${format.integer(position)}.`;
  },
}), {id: 'snapshot'});

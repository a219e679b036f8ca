// Names the prepared transaction that has made a call fail.

import {call, Failure, Reason} from './api.js';
import {showKey, showName} from './bytes.js';
import {data} from './dom.js';
import * as format from './format.js';
import {can, secondsSince} from './session.js';

// findHolder returns the oldest transaction that holds a key with a prefix, if the user may see one.
async function findHolder(keyPrefix, exact) {
  if (!can('read')) return undefined;
  try {
    const {transactions = []} = await call('TransactionService/ListPrepared', {keyPrefix});
    return transactions.find(t => !exact || t.keys[0] === keyPrefix);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
  }
}

// explain returns the text for the error of a call on a key, or on the keys with a prefix. Both are base64.
export async function explain(error, {key, prefix}) {
  const holder = error.reason === Reason.keyHeld && await findHolder(key ?? prefix, key !== undefined);
  if (!holder) return [error.message];
  return [
    'The prepared transaction ', data(showName(holder.name)), ' has held the key ', data(showKey(holder.keys[0])),
    ` for ${format.span(secondsSince(holder.prepareTime))}. It is listed under Transactions.`,
  ];
}

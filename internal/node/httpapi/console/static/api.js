// Calls the RPC API as JSON over the Connect protocol.

import {fromBase64, toBase64, utf8} from './bytes.js';
import {recall} from './storage.js';

// The values of enum Reason in failure.proto that the console tells apart. The last two are its own.
export const Reason = {
  notFound: 2, exists: 3, casMismatch: 4, leaseLost: 10, keyHeld: 12, decided: 13, compacted: 15, slowWatcher: 16,
  unavailable: 18, unauthenticated: 20, denied: 21, disconnected: -1, timedOut: -2,
};

// A Failure is a failed call. Unless notExecuted is set, the call may have taken effect.
export class Failure extends Error {
  constructor(message, reason, notExecuted) {
    const text = message.replace(/^(not executed|outcome unknown): /, '');
    super(`${text.charAt(0).toUpperCase()}${text.slice(1)}.`);
    Object.assign(this, {reason, notExecuted});
  }
}

export const basic = (name, password) => `Basic ${toBase64(utf8(`${name}:${password}`))}`;

// newRequestId does not use crypto.randomUUID, which plain HTTP lacks.
export const newRequestId = () => toBase64(crypto.getRandomValues(new Uint8Array(18)));

// graceMillis is how much longer than the server the browser waits, to get the server's own error.
const graceMillis = 3000;

// heldRetryMillis are the pauses after a key was held. A transaction across shards holds its keys only briefly.
const heldRetryMillis = [50, 150, 400];

// call returns the response of a procedure such as "KVService/Get". It throws a Failure, or the
// reason of signal. It does not wait for a prepared transaction, so no write runs when that ends.
export async function call(procedure, request = {}, options = {}) {
  for (const pause of heldRetryMillis) {
    try {
      return await callOnce(procedure, request, options);
    } catch (error) {
      if (error.reason !== Reason.keyHeld || !error.notExecuted) throw error;
    }
    await new Promise(done => setTimeout(done, pause));
  }
  return callOnce(procedure, request, options);
}

async function callOnce(procedure, request, {signal, timeout = 10000, credentials = recall('credentials')}) {
  const headers = {'Content-Type': 'application/json', 'Connect-Protocol-Version': '1', 'Connect-Timeout-Ms': timeout, 'Weensydb-Nowait': '1'};
  if (credentials) headers.Authorization = credentials;
  const deadline = AbortSignal.timeout(timeout + graceMillis);
  let response, text;
  try {
    response = await fetch(`weensydb.v1.${procedure}`, {
      method: 'POST', headers, body: JSON.stringify(request), redirect: 'error', signal: signal ? AbortSignal.any([signal, deadline]) : deadline,
    });
    text = await response.text();
  } catch {
    signal?.throwIfAborted();
    throw noReply(deadline.aborted);
  }
  signal?.throwIfAborted();
  let body;
  try {
    body = JSON.parse(text);
  } catch { // from a proxy
    throw unexpectedReply(response);
  }
  if (response.ok) return body;
  throw failureOf(body);
}

// silenceMillis is how long a stream may deliver nothing. The server sends a message every few seconds.
const silenceMillis = 20000;

// burstMessages is how many messages are handled before input and drawing get a turn.
const burstMessages = 500;

// Each message of a stream follows a byte of flags and its length in four bytes.
const headerLength = 5, endFlag = 2;

// stream yields the responses of a streaming procedure. It ends only by throwing, as call does.
export async function* stream(procedure, request, signal) {
  const headers = {'Content-Type': 'application/connect+json', 'Connect-Protocol-Version': '1'};
  if (recall('credentials')) headers.Authorization = recall('credentials');
  const body = utf8('\0'.repeat(headerLength) + JSON.stringify(request)), closed = new AbortController(), decoder = new TextDecoder();
  new DataView(body.buffer).setUint32(1, body.length - headerLength);
  const inTime = promise => {
    const timer = setTimeout(() => closed.abort(), silenceMillis);
    return promise.finally(() => clearTimeout(timer));
  };
  try {
    const response = await inTime(fetch(`weensydb.v1.${procedure}`, {method: 'POST', headers, body, redirect: 'error', signal: AbortSignal.any([signal, closed.signal])}));
    if (response.headers.get('Content-Type') !== headers['Content-Type']) throw unexpectedReply(response);
    const reader = response.body.getReader(), read = exactReader(() => inTime(reader.read()));
    for (let count = 1; ; count++) {
      if (count % burstMessages === 0) await new Promise(done => setTimeout(done));
      const header = new DataView((await read(headerLength)).buffer), message = JSON.parse(decoder.decode(await read(header.getUint32(1))));
      signal.throwIfAborted();
      if (header.getUint8(0) & endFlag) throw failureOf(message.error ?? {});
      yield message;
    }
  } catch (error) {
    signal.throwIfAborted();
    throw error instanceof Failure ? error : noReply(closed.signal.aborted);
  } finally {
    closed.abort();
  }
}

// exactReader returns a function that reads a number of bytes from the chunks that next delivers.
function exactReader(next) {
  let chunk = new Uint8Array();
  return async length => {
    const bytes = new Uint8Array(length);
    for (let filled = 0; filled < length;) {
      if (chunk.length === 0) chunk = (await next()).value;
      if (!chunk) throw noReply(false);
      const part = chunk.subarray(0, length - filled);
      bytes.set(part, filled);
      filled += part.length;
      chunk = chunk.subarray(part.length);
    }
    return bytes;
  };
}

const noReply = timedOut => timedOut ? new Failure('the server did not answer in time', Reason.timedOut, false)
  : new Failure('the connection to the server was lost', Reason.disconnected, false);

const unexpectedReply = response => new Failure(`unexpected reply with HTTP status ${response.status}`, Reason.disconnected, false);

// failureOf decodes a Connect error. Its detail is binary protobuf, in which the outcome and the
// reason each take a tag byte and a value byte.
function failureOf(error) {
  const detail = fromBase64(error.details?.find(d => d.type === 'weensydb.v1.Failure')?.value), fields = {};
  for (let i = 0; i < Math.min(detail.length, 4); i += 2) fields[detail[i] >> 3] = detail[i + 1];
  const {1: outcome, 2: reason} = fields, notExecuted = 1;
  return new Failure(error.message ?? error.code ?? 'the call failed', reason, outcome === notExecuted);
}

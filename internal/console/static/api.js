// Calls the RPC API as JSON over the Connect protocol.

import {fromBase64, toBase64, utf8} from './bytes.js';

// The values of enum Reason in failure.proto that the console tells apart. The last two are its own.
export const Reason = {
  notFound: 2, exists: 3, casMismatch: 4, compacted: 15, unavailable: 18, unauthenticated: 20, denied: 21,
  disconnected: -1, timedOut: -2,
};

// A Failure is a failed call. Unless notExecuted is set, the call may have taken effect.
export class Failure extends Error {
  constructor(message, reason, notExecuted) {
    const text = message.replace(/^(not executed|outcome unknown): /, '');
    super(`${text.charAt(0).toUpperCase()}${text.slice(1)}.`);
    Object.assign(this, {reason, notExecuted});
  }
}

// The credentials last as long as the tab. A browser may refuse storage, and then they last as long as the page.
const storageKey = 'weensydb.authorization';

function withStorage(use) {
  try {
    return use(sessionStorage);
  } catch {
    return null;
  }
}

let authorization = withStorage(storage => storage.getItem(storageKey));

export const basic = (name, password) => `Basic ${toBase64(utf8(`${name}:${password}`))}`;

export const hasCredentials = () => authorization !== null;

export function setCredentials(header) {
  authorization = header;
  withStorage(storage => header === null ? storage.removeItem(storageKey) : storage.setItem(storageKey, header));
}

// newRequestId does not use crypto.randomUUID, which plain HTTP lacks.
export const newRequestId = () => toBase64(crypto.getRandomValues(new Uint8Array(18)));

// graceMillis is how much longer than the server the browser waits, to get the server's own error.
const graceMillis = 3000;

// call returns the response of a procedure such as "KVService/Get". It throws a Failure, or the
// reason of signal.
export async function call(procedure, request = {}, {signal, timeout = 10000, credentials = authorization} = {}) {
  const headers = {'Content-Type': 'application/json', 'Connect-Protocol-Version': '1', 'Connect-Timeout-Ms': timeout};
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
    throw deadline.aborted ? new Failure('the server did not answer in time', Reason.timedOut, false)
      : new Failure('the connection to the server was lost', Reason.disconnected, false);
  }
  signal?.throwIfAborted();
  let body;
  try {
    body = JSON.parse(text);
  } catch { // from a proxy
    throw new Failure(`unexpected reply with HTTP status ${response.status}`, Reason.disconnected, false);
  }
  if (response.ok) return body;
  throw failureOf(body);
}

// failureOf decodes a Connect error. Its detail is binary protobuf, in which the outcome and the
// reason each take a tag byte and a value byte.
function failureOf(error) {
  const detail = fromBase64(error.details?.find(d => d.type === 'weensydb.v1.Failure')?.value), fields = {};
  for (let i = 0; i < Math.min(detail.length, 4); i += 2) fields[detail[i] >> 3] = detail[i + 1];
  const {1: outcome, 2: reason} = fields, notExecuted = 1;
  return new Failure(error.message ?? error.code ?? 'the call failed', reason, outcome === notExecuted);
}

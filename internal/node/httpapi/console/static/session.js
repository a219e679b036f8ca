// What the user may do, and on which kind of server. The server enforces all of it; the console
// uses it to offer only what works.

import {escape, fromBase64, startsWith} from './bytes.js';
import {placeholder} from './dom.js';

// session is the latest GetSessionResponse, or null before the first.
export let session = null;

export function setSession(response) {
  session = {rights: [], ...response, prefixes: (response.prefixes ?? []).map(prefix => fromBase64(prefix))};
}

let clockOffset = 0; // by how many milliseconds the server's clock is ahead of the browser's

export function setClock(time) {
  clockOffset = new Date(time) - Date.now();
}

// serverTime returns Unix milliseconds. The browser's own clock may be wrong.
export const serverTime = () => Date.now() + clockOffset;

export const secondsSince = time => (serverTime() - new Date(time)) / 1000;

export const can = right => session.rights.includes(right);

// isThisNode takes a Node of a GetClusterResponse.
export const isThisNode = node => node.id === session.node && node.shard === session.shard;

export const permits = (name, prefixes = session.prefixes) => session.prefixes.length === 0 || prefixes.some(prefix => startsWith(name, prefix));

export const outsidePrefixes = (prefixes = session.prefixes) =>
  `Your rights apply only to names that begin with ${prefixes.map(prefix => escape(prefix)).join(' or ')}`;

// needRight and needLog return what a view shows instead of its content, or null if it is available.
export const needRight = right => can(right) ? null
  : placeholder(`This view needs the ${right} right`, `You are signed in with these rights: ${session.rights.join(', ')}.`);

export const needLog = what => !session.cache ? null
  : placeholder('Not available in a cache', `The server runs with --cache. ${what} need a write-ahead log.`);

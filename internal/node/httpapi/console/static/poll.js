// Repeats calls while somebody is looking at their results.

import {Failure, Reason} from './api.js';
import {h, notice, update} from './dom.js';

const holds = new Set();
const changes = new EventTarget();
let running = new AbortController(); // aborted while there is a hold

// hold stops all polling for a cause, or releases it. Polling resumes when no cause is left.
export function hold(cause, held) {
  if (held) holds.add(cause);
  else holds.delete(cause);
  if (holds.size > 0) running.abort();
  else if (running.signal.aborted) running = new AbortController();
  changes.dispatchEvent(new Event('change'));
}

export const isHeld = cause => holds.has(cause);

// untilHeld returns a signal that aborts when polling stops.
export const untilHeld = () => running.signal;

document.addEventListener('visibilitychange', () => hold('hidden', document.hidden));
hold('hidden', document.hidden);

// poll runs step at once, and again after each interval, until signal aborts. Steps never overlap.
export async function poll(signal, interval, step) {
  while (!signal.aborted) {
    const rest = new Promise(done => setTimeout(done, interval));
    try {
      await step();
    } catch (error) {
      if (!signal.aborted) reportError(error);
    }
    await rest;
    while (holds.size > 0 && !signal.aborted) await new Promise(done => changes.addEventListener('change', done, {once: true}));
  }
}

let outage = false;

// setOutage says whether the banner explains why calls fail.
export function setOutage(shown) {
  outage = shown;
}

// refresh polls for a part of a view. While calls fail, message says why and content is marked as stale.
export function refresh(signal, {message, content}, step) {
  poll(signal, 2000, async () => {
    let failure = null;
    try {
      await step();
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      failure = error;
    }
    const inBanner = failure?.reason === Reason.disconnected || failure?.reason === Reason.unauthenticated;
    const text = failure && !inBanner && `Not updated. ${failure.message}`;
    update(message, text && (outage ? h('p', {class: 'muted'}, text) : notice('warning', text)));
    content.classList.toggle('stale', failure !== null);
  });
}

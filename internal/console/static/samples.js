// Turns the server's cumulative counters into a history of rates and percentiles.

import {seconds} from './format.js';

export const historySeconds = 900;

// maxGapSeconds is the longest time between two responses that the charts draw a line across.
export const maxGapSeconds = 5;

// samples is the history, oldest first. A value is null if no request defines it.
export const samples = [];

// latest is the newest GetStatusResponse, or null.
export let latest = null;

export const sampled = new EventTarget();

// Requests of the kind "other", such as stats and listings, are mostly monitoring.
const kinds = ['read', 'write', 'coordination'];

const increase = (now = 0, before = 0) => Number(BigInt(now) - BigInt(before));
const sum = numbers => numbers.reduce((a, b) => a + b, 0);

// quantile interpolates within a bucket. In the last one, which has no bound, it returns the lower end.
export function quantile(q, counts, bounds) {
  let rank = q * sum(counts);
  if (rank === 0) return null;
  for (const [i, bound] of bounds.entries()) {
    const lower = bounds[i - 1] ?? 0;
    if (rank <= counts[i]) return lower + (bound - lower) * rank / counts[i];
    rank -= counts[i];
  }
  return bounds.at(-1);
}

// rates returns what happened between two responses, or null if their counters are not comparable.
export function rates(before, now) {
  const elapsed = seconds(now.uptime) - seconds(before?.uptime);
  if (before?.startTime !== now.startTime || elapsed <= 0 || elapsed > maxGapSeconds) return null;
  const counts = kinds.map(kind => now.requests[kind].counts.map((n, i) => increase(n, before.requests[kind].counts[i])));
  const [read, write, coordination] = counts.map(buckets => sum(buckets) / elapsed);
  const all = counts[0].map((_, i) => sum(counts.map(buckets => buckets[i]))), bounds = now.latencyBounds.map(bound => seconds(bound));
  const [p50, p90, p99] = [0.5, 0.9, 0.99].map(q => quantile(q, all, bounds));
  const hits = increase(now.hits, before.hits), reads = hits + increase(now.misses, before.misses);
  return {read, write, coordination, total: read + write + coordination, p50, p90, p99, hitRatio: reads > 0 ? hits / reads : null};
}

export function record(status) {
  const time = Date.now();
  samples.push({time, memory: Number(status.memoryBytes ?? 0), itemBytes: Number(status.itemBytes ?? 0), ...rates(latest, status)});
  while (samples[0].time < time - 1000 * historySeconds) samples.shift();
  latest = status;
  sampled.dispatchEvent(new Event('sample'));
}

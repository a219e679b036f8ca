// Turns the server's cumulative counters into a history of rates and percentiles.

import {seconds} from './format.js';

export const historySeconds = 900;

// maxGapSeconds is the longest time between two responses that the charts draw a line across.
export const maxGapSeconds = 5;

// samples is the history, oldest first. A value is null if no request defines it.
export const samples = [];

// latest is the newest GetStatusResponse, or null.
export let latest = null;

// survey is the newest GetClusterResponse, or null.
export let survey = null;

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

// flow returns what a server did each second between two readings of its counters, or null if they
// are not comparable.
function flow(before, now) {
  const elapsed = seconds(now.uptime) - seconds(before?.uptime);
  if (before?.startTime !== now.startTime || elapsed <= 0 || elapsed > maxGapSeconds) return null;
  const counts = kinds.map(kind => now.requests[kind].counts.map((n, i) => increase(n, before.requests[kind].counts[i]) / elapsed));
  const [hits, misses] = ['hits', 'misses'].map(field => increase(now[field], before[field]) / elapsed);
  return hits < 0 || misses < 0 ? {counts, hits: 0, misses: 0} : {counts, hits, misses};
}

// combine returns the rates and percentiles of several flows together, or null if there is none.
function combine(flows, latencyBounds) {
  if (flows.length === 0) return null;
  const [read, write, coordination] = kinds.map((_, k) => sum(flows.flatMap(f => f.counts[k])));
  const histograms = flows.flatMap(f => f.counts), all = histograms[0].map((_, i) => sum(histograms.map(buckets => buckets[i])));
  const bounds = latencyBounds.map(bound => seconds(bound));
  const [p50, p90, p99] = [0.5, 0.9, 0.99].map(q => quantile(q, all, bounds));
  const hits = sum(flows.map(f => f.hits)), reads = hits + sum(flows.map(f => f.misses));
  return {read, write, coordination, total: read + write + coordination, p50, p90, p99, hitRatio: reads > 0 ? hits / reads : null};
}

// rates returns what happened between two GetStatusResponses, or null if their counters are not comparable.
export const rates = (before, now) => combine([flow(before, now)].filter(Boolean), now.latencyBounds);

// clusterRates is rates for two GetClusterResponses. It compares each node with itself, so one that
// appears, disappears or restarts causes no jump.
export function clusterRates(before, now) {
  const earlier = new Map(before?.nodes.map(node => [node.address, node.load]));
  const flows = now.nodes.map(node => node.load && flow(earlier.get(node.address), node.load));
  return combine(flows.filter(Boolean), now.latencyBounds);
}

function addSample(values) {
  const time = Date.now(), bytes = field => latest && Number(latest[field] ?? 0);
  samples.push({time, memory: bytes('memoryBytes'), itemBytes: bytes('itemBytes'), ...values});
  while (samples[0].time < time - 1000 * historySeconds) samples.shift();
  sampled.dispatchEvent(new Event('sample'));
}

// record takes the GetStatusResponse of a single node.
export function record(status) {
  const before = latest;
  latest = status;
  addSample(rates(before, status));
}

// recordData takes the GetStatusResponse of a cluster, or null if there is none. Only its figures for
// the data cover the whole cluster.
export function recordData(status) {
  latest = status;
  sampled.dispatchEvent(new Event('sample'));
}

// recordSurvey takes a GetClusterResponse, which has the load of every node.
export function recordSurvey(response) {
  const before = survey;
  survey = response;
  addSample(clusterRates(before, response));
}

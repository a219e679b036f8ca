// The load by user, the memory by quota and the hot keys, of all nodes.

import {call} from './api.js';
import {showKey, showName} from './bytes.js';
import {badge, data, h, notice, section, update} from './dom.js';
import {keyButton} from './editor.js';
import * as format from './format.js';
import {refresh} from './poll.js';
import {session} from './session.js';
import {Table} from './table.js';

const shownUsers = 20;

const number = (title, cell) => ({title, class: 'number', cell});
const bar = (title, share) => ({title, class: 'bar', cell: row => h('progress', {value: share(row), 'aria-label': title})});

// part returns a section with a table. Its show passes a GetActivityResponse to fill, which returns the caption.
function part(title, columns, id, fill) {
  const table = new Table(title, columns, id), caption = h('span', {class: 'muted'});
  return {element: section(title, caption, table.element), show: report => update(caption, fill(table, report))};
}

const covered = ({nodes = []}) => nodes.filter(n => !n.error);

// userRates returns the users with their rates since the previous report, busiest first. A rate is null if the
// reports cover different nodes, or if a counter has restarted.
export function userRates(report, previous) {
  const addresses = r => covered(r).map(n => n.address).join();
  const seconds = previous && addresses(previous) === addresses(report) ? (new Date(report.time) - new Date(previous.time)) / 1000 : 0;
  const before = new Map(previous?.users?.map(u => [u.name, u]));
  const rate = (user, field) => {
    if (seconds <= 0 || !before.has(user.name)) return null;
    const growth = (user[field] ?? 0) - (before.get(user.name)[field] ?? 0);
    return growth < 0 ? null : growth / seconds;
  };
  return (report.users ?? [])
    .map(u => ({...u, rate: rate(u, 'requests'), received: rate(u, 'receivedBytes'), sent: rate(u, 'sentBytes')}))
    .sort((a, b) => b.rate - a.rate);
}

function users() {
  const traffic = bytes => format.size(bytes) + (bytes === null ? '' : '/s');
  let previous = null;
  return part('Load by user', [
    {title: 'User', cell: u => data(showName(u.name))},
    number('Rate', u => format.rate(u.rate)),
    number('Traffic in', u => traffic(u.received)),
    number('Traffic out', u => traffic(u.sent)),
    number('Requests', u => format.integer(u.requests)),
    number('Connections', u => format.integer(u.connections)),
    number('Refused connections', u => format.integer(u.refusedConnections)),
  ], u => u.name, (table, report) => {
    const all = userRates(report, previous);
    previous = report;
    table.show(all.slice(0, shownUsers), session.user ? 'No user has connected.' : 'The server has no users. See --auth-file.');
    if (report.moreUsers) return `The ${shownUsers} busiest of the ${format.integer(all.length)} users with the most requests so far.`;
    return all.length > shownUsers && `The ${shownUsers} busiest of ${format.integer(all.length)} users.`;
  });
}

function quotas() {
  const sharded = session.shard !== undefined;
  return part('Memory by quota', [
    {title: 'Prefix', cell: q => [data(showKey(q.prefix)), ' ', q.counting && badge('warning', 'counting')]},
    bar('Share of the quota', q => (q.usedBytes ?? 0) / (q.limitBytes ?? 1)),
    number('Used', q => format.size(q.usedBytes)),
    number('Unevictable', q => format.size(q.unevictableBytes)),
    number('Quota', q => format.size(q.limitBytes)),
    ...sharded ? [number('Shard', q => format.integer(q.shard)), number('All shards', q => format.size(q.totalUsedBytes))] : [],
    number('Refused', q => format.integer(q.refusedWrites)),
    number('Evicted', q => format.integer(q.evictions)),
  ], q => q.prefix, (table, {quotas = []}) => {
    table.show(quotas, 'No quotas are set. The tree under Keys shows the memory by prefix.');
    return `A quota limits only unevictable data.${sharded ? ' Each row shows its fullest shard.' : ''}`;
  });
}

function hotKeys() {
  return part('Hot keys', [
    {title: 'Key', cell: k => keyButton(k.key)},
    bar('Relative to the hottest', k => k.share),
    number('Requests', k => format.integer(k.requests)),
    number('Rate', k => format.rate(k.rate)),
  ], k => k.key, (table, {hotKeys = []}) => {
    table.show(hotKeys.map(k => ({...k, share: k.rate / hotKeys[0].rate})), 'No key is requested often enough to stand out.');
    return 'Estimated from a sample of the last 30 to 60 seconds.';
  });
}

// coverage says which nodes a report includes.
function coverage(report) {
  const {nodes = []} = report, count = covered(report).length;
  if (nodes.length === 0) return null;
  const gaps = nodes.filter(n => n.error || n.listingDisabled && !session.listingDisabled);
  if (gaps.length === 0) return h('p', {class: 'muted'}, `These figures cover the whole cluster, ${format.plural(count, 'node')}.`);
  const name = n => n.id ? format.node(n.id, n.shard) : `a node of shard ${n.shard}`;
  const describe = n => h('p', {}, `Without ${n.error ? '' : 'the hot keys of '}${name(n)} at `, data(showName(n.address)),
    `: ${n.error ?? 'listing keys is disabled there'}.`);
  return notice('warning', h('div', {}, h('p', {}, `These figures cover ${count} of ${format.plural(nodes.length, 'node')}.`), gaps.map(describe)));
}

export function usage(signal) {
  const parts = [users(), quotas(), ...session.listingDisabled ? [] : [hotKeys()]];
  const message = h('div', {role: 'status'}), scope = h('div', {id: 'coverage', role: 'status'});
  const content = h('div', {class: 'stack sections'}, parts.map(p => p.element));
  refresh(signal, {message, content}, async () => {
    const report = await call('ActivityService/GetActivity', {}, {signal});
    update(scope, coverage(report));
    for (const p of parts) p.show(report);
  });
  return h('div', {class: 'stack'}, message, scope, content);
}

// The Activity view: who uses the database, and the slow log.

import {call} from './api.js';
import {showKey, showName} from './bytes.js';
import {data, h, placeholder, section, update} from './dom.js';
import * as format from './format.js';
import {refresh} from './poll.js';
import {needRight, session} from './session.js';
import {Table} from './table.js';
import {usage} from './usage.js';

function slowLog(signal) {
  if (session.listingDisabled) return placeholder('Listing keys is disabled on this server', 'Hot keys and the slow log would reveal keys.');
  const duration = field => r => format.latency(format.seconds(r[field]));
  const table = new Table('Slow log', [
    {title: 'Time', class: 'nowrap', cell: r => format.dateTime(r.endTime)},
    {title: 'Duration', class: 'number', cell: duration('duration')},
    {title: 'Fsync wait', class: 'number', cell: r => duration('fsyncWait')(r) + (r.forwardWait ? ` (${duration('forwardWait')(r)} forwarded)` : '')},
    {title: 'Commands', cell: r => r.commands.join(', ') + (r.requests > 1 ? ` (${format.plural(r.requests, 'request')})` : '')},
    {title: 'Key', cell: r => r.key && data(showKey(r.key))},
    {title: 'Client', class: 'nowrap', cell: r => data(showName([r.user, r.client].filter(Boolean).join(' at ')))},
  ], r => r.id);
  const message = h('div', {role: 'status'}), caption = h('span', {class: 'muted'});
  const scope = session.node ? ` Only the clients of ${format.node(session.node, session.shard)}, which serves this page.` : '';
  refresh(signal, {message, content: table.element}, async () => {
    const {requests = [], threshold} = await call('StatusService/ListSlowRequests', {}, {signal});
    table.show(requests, 'No slow requests.');
    update(caption, `The latest requests that took at least ${format.latency(format.seconds(threshold))}.${scope}`);
  });
  return section('Slow log', caption, message, table.element);
}

export function activity(signal) {
  return needRight('admin') ?? h('div', {class: 'stack sections'}, usage(signal), slowLog(signal));
}

// Hot keys and the slow log.

import {call} from './api.js';
import {showKey, showName} from './bytes.js';
import {data, h, placeholder, update} from './dom.js';
import {keyButton} from './editor.js';
import * as format from './format.js';
import {refresh} from './poll.js';
import {needRight, session} from './session.js';
import {Table} from './table.js';

const scope = () => session.node ? ' Only requests through this node count.' : '';

function section(signal, title, table, step) {
  const message = h('div', {role: 'status'}), caption = h('span', {class: 'muted'});
  refresh(signal, {message, content: table.element}, async () => update(caption, await step()));
  return h('section', {class: 'stack'}, h('div', {class: 'toolbar baseline'}, h('h2', {}, title), caption), message, table.element);
}

function hotKeys(signal) {
  const table = new Table('Hot keys', [
    {title: 'Key', cell: k => keyButton(k.key)},
    {title: 'Relative to the hottest', class: 'bar', cell: k => h('progress', {value: k.share, 'aria-label': 'Relative to the hottest'})},
    {title: 'Requests', class: 'number', cell: k => format.integer(k.requests)},
    {title: 'Rate', class: 'number', cell: k => format.rate(k.rate)},
  ], k => k.key);
  return section(signal, 'Hot keys', table, async () => {
    const {keys = [], window} = await call('StatusService/ListHotKeys', {}, {signal}), seconds = Math.max(1, format.seconds(window));
    table.show(keys.map(k => ({...k, share: k.requests / keys[0].requests, rate: k.requests / seconds})), 'No key is requested often enough to stand out.');
    return `Estimated from a sample of the last ${format.span(seconds)}.${scope()}`;
  });
}

function slowLog(signal) {
  const duration = field => r => format.latency(format.seconds(r[field]));
  const table = new Table('Slow log', [
    {title: 'Time', class: 'nowrap', cell: r => format.dateTime(r.endTime)},
    {title: 'Duration', class: 'number', cell: duration('duration')},
    {title: 'Fsync wait', class: 'number', cell: duration('fsyncWait')},
    {title: 'Commands', cell: r => r.commands.join(', ') + (r.requests > 1 ? ` (${format.plural(r.requests, 'request')})` : '')},
    {title: 'Key', cell: r => r.key && data(showKey(r.key))},
    {title: 'Client', class: 'nowrap', cell: r => data(showName([r.user, r.client].filter(Boolean).join(' at ')))},
  ], r => r.id);
  return section(signal, 'Slow log', table, async () => {
    const {requests = [], threshold} = await call('StatusService/ListSlowRequests', {}, {signal});
    table.show(requests, 'No slow requests.');
    return `The latest requests that took at least ${format.latency(format.seconds(threshold))}.${scope()}`;
  });
}

export function activity(signal) {
  if (session.listingDisabled) return placeholder('Listing keys is disabled on this server', 'Hot keys and the slow log would reveal keys.');
  return needRight('admin') ?? h('div', {class: 'stack sections'}, hotKeys(signal), slowLog(signal));
}

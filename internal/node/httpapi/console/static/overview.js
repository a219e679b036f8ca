// The overview: current figures, and charts of the recent past.

import {Chart} from './chart.js';
import {h, update} from './dom.js';
import * as format from './format.js';
import {historySeconds, latest, sampled, samples, survey} from './samples.js';
import {isThisNode, needRight, session} from './session.js';
import {Table} from './table.js';

const definitions = [
  {
    title: 'Throughput', format: format.rate, minTop: 4,
    series: [{label: 'Reads', field: 'read'}, {label: 'Writes', field: 'write'}, {label: 'Coordination', field: 'coordination'}],
  },
  {
    title: 'Latency', format: format.latency, minTop: 1e-4, idle: 'No requests',
    series: [{label: 'p50', field: 'p50'}, {label: 'p90', field: 'p90'}, {label: 'p99', field: 'p99'}],
  },
  {title: 'Hit ratio', format: format.percent, minTop: 1, idle: 'No reads', series: [{label: 'Hits', field: 'hitRatio'}]},
  {
    title: 'Memory', format: format.size, minTop: 1 << 20, binary: true,
    series: [{label: 'In use', field: 'memory'}, {label: 'Items', field: 'itemBytes'}],
  },
];

let shownSeconds = 60;

// loads returns the counters of each server that has reported them.
const loads = () => session.node ? survey.nodes.map(node => node.load).filter(Boolean) : [latest];

const total = field => loads().reduce((sum, load) => sum + Number(load[field] ?? 0), 0);

const ownLoad = () => session.node ? survey.nodes.find(isThisNode)?.load : latest;

// known returns the value and the detail of a figure, unless its source is missing.
const known = (source, describe) => source ? describe(source) : ['–', 'unavailable'];

function describeItems(s) {
  const items = format.integer(s.items), evicted = `${format.integer(s.evictions)} evicted`;
  if (session.cache) return [items, evicted];
  if (['expiring', 'any'].includes(s.evictionPolicy)) return [items, `${evicted} (${s.evictionPolicy})`];
  return [items, `at position ${format.integer(s.position)}`];
}

function describeMemory(s) {
  // A leader of version 0.2.0 reports only the limit, part of which the data cannot use.
  const [used = 0, capacity] = s.dataCapacityBytes ? [s.dataBytes, s.dataCapacityBytes] : [s.memoryBytes, s.memoryLimitBytes];
  return [`${Math.round(100 * used / capacity)}%`, `of ${format.size(capacity)} usable`];
}

function figures() {
  const all = [
    ['Items', known(latest, describeItems)],
    !session.cache && ['Messages', known(latest, s => [format.integer(s.messages), format.plural(s.mailboxes, 'mailbox', 'mailboxes')])],
    ['Requests', [format.rate(samples.at(-1).total), `${format.integer(total('slowRequests'))} slow in total`]],
    ['Memory', known(latest, describeMemory)],
    ['Connections', [format.integer(total('connections')), `of ${format.integer(total('maxConnections'))}`]],
    !session.cache && ['Locks', known(latest, s => [format.integer(s.locks), format.plural(s.waiters, 'waiter')])],
    [session.node ? 'Node uptime' : 'Uptime', known(ownLoad(), s => [format.span(format.seconds(s.uptime)), format.dateTime(s.startTime).slice(0, -3)])],
  ];
  return all.filter(Boolean).map(([label, [value, detail]]) =>
    h('div', {class: 'card figure'}, h('dt', {}, label), h('dd', {}, h('b', {}, value), h('span', {class: 'muted'}, detail))));
}

function scope() {
  if (!session.node) return 'Measured on the server, without network time.';
  const counted = loads().length, nodes = format.plural(survey.nodes.length, 'node');
  const which = counted === survey.nodes.length ? `the whole cluster, ${nodes}` : `only ${counted} of ${nodes}`;
  return `Requests and connections of ${which}. Latency excludes the clients' network.`;
}

// summary is the text alternative of the charts: a row for each series.
function summary(shown) {
  return definitions.flatMap(chart => chart.series.map(({label, field}) => {
    const values = shown.map(sample => sample[field]).filter(value => value != null);
    const statistics = values.length === 0 ? [null, null, null]
      : [Math.min(...values), values.reduce((a, b) => a + b) / values.length, Math.max(...values)];
    return [`${chart.title}: ${label}`, ...[shown.at(-1)[field] ?? null, ...statistics].map(value => chart.format(value))];
  }));
}

export function overview(signal) {
  const unavailable = needRight('read');
  if (unavailable) return unavailable;

  const tiles = h('dl', {class: 'figures'}), charts = definitions.map(definition => new Chart(definition));
  const caption = h('span', {class: 'muted grow'});
  const columns = ['Series', 'Now', 'Minimum', 'Mean', 'Maximum'].map((title, i) => ({title, class: i > 0 && 'number', cell: row => row[i]}));
  const table = new Table('Summary of the charts', columns, row => row[0]);
  const change = () => {
    shownSeconds = Number(range.value);
    draw();
  };
  const range = h('select', {change}, [60, 300, historySeconds].map(s => h('option', {value: s, selected: s === shownSeconds}, format.plural(s / 60, 'minute'))));

  function draw() {
    if (samples.length === 0) return;
    const shown = samples.filter(sample => sample.time >= samples.at(-1).time - 1000 * shownSeconds);
    update(tiles, figures());
    update(caption, scope());
    for (const chart of charts) chart.show(shown, shownSeconds);
    table.show(summary(shown));
  }

  const grid = h('div', {class: 'charts'}, charts.map(chart => chart.element));
  const resizes = new ResizeObserver(() => requestAnimationFrame(draw));
  resizes.observe(grid);
  signal.addEventListener('abort', () => resizes.disconnect());
  sampled.addEventListener('sample', draw, {signal});
  return h('div', {class: 'stack overview'}, tiles,
    h('div', {class: 'toolbar'},
      caption,
      h('label', {class: 'inline'}, 'Last', range)),
    grid, h('details', {}, h('summary', {}, 'Show the charts as a table'), table.element));
}

// The overview: current figures, and charts of the recent past.

import {Chart} from './chart.js';
import {h, update} from './dom.js';
import * as format from './format.js';
import {historySeconds, latest, sampled, samples} from './samples.js';
import {needRight, session} from './session.js';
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

function figures(s) {
  // A leader of version 0.2.0 reports only the limit, part of which the data cannot use.
  const [used = 0, capacity] = s.dataCapacityBytes ? [s.dataBytes, s.dataCapacityBytes] : [s.memoryBytes, s.memoryLimitBytes];
  const all = [
    ['Items', format.integer(s.items), session.cache ? `${format.integer(s.evictions)} evicted` : `at position ${format.integer(s.position)}`],
    ['Requests', format.rate(samples.at(-1).total), `${format.integer(s.slowRequests)} slow in total`],
    ['Memory', `${Math.round(100 * used / capacity)}%`, `of ${format.size(capacity)} usable`],
    ['Connections', format.integer(s.connections), `of ${format.integer(s.maxConnections)}`],
    !session.cache && ['Locks', format.integer(s.locks), format.plural(s.waiters, 'waiter')],
    [session.node ? 'Leader for' : 'Uptime', format.span(format.seconds(s.uptime)), format.dateTime(s.startTime).slice(0, -3)],
  ];
  return all.filter(Boolean).map(([label, value, detail]) =>
    h('div', {class: 'card figure'}, h('dt', {}, label), h('dd', {}, h('b', {}, value), h('span', {class: 'muted'}, detail))));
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
  const columns = ['Series', 'Now', 'Minimum', 'Mean', 'Maximum'].map((title, i) => ({title, class: i > 0 && 'number', cell: row => row[i]}));
  const table = new Table('Summary of the charts', columns, row => row[0]);
  const change = () => {
    shownSeconds = Number(range.value);
    draw();
  };
  const range = h('select', {change}, [60, 300, historySeconds].map(s => h('option', {value: s, selected: s === shownSeconds}, format.plural(s / 60, 'minute'))));

  function draw() {
    if (!latest) return;
    const shown = samples.filter(sample => sample.time >= samples.at(-1).time - 1000 * shownSeconds);
    update(tiles, figures(latest));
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
      h('span', {class: 'muted grow'}, session.node ? 'Measured on the leader, without network time.' : 'Measured on the server, without network time.'),
      h('label', {class: 'inline'}, 'Last', range)),
    grid, h('details', {}, h('summary', {}, 'Show the charts as a table'), table.element));
}

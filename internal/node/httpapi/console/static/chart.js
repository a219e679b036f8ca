// A line chart of samples. Its legend gives the values as text, at the newest sample or at a cursor.

import {h, svg, update} from './dom.js';
import {clock} from './format.js';
import {maxGapSeconds} from './samples.js';

const height = 168, margin = {top: 10, right: 8, bottom: 22, left: 62}, gridLines = 4;

// roundUp returns the top of an axis, at which the grid lines have round values.
function roundUp(max, binary) {
  const step = max / gridLines;
  if (binary) return gridLines * 2 ** Math.ceil(Math.log2(step));
  const power = 10 ** Math.floor(Math.log10(step));
  return gridLines * power * [1, 2, 2.5, 5, 10].find(factor => factor * power >= step * 0.999);
}

export class Chart {
  #samples = [];
  #seconds = 60;
  #cursor = null; // the time of the sample that the legend shows, or null for the newest
  #legend = h('div', {class: 'legend'});
  #when = h('span', {class: 'muted'});
  #plot = svg('svg', {height, 'aria-hidden': 'true'});

  // Each series has a label and the name of a field of the samples. The axis reaches at least minTop.
  constructor({title, series, format, minTop, binary = false, idle = ''}) {
    Object.assign(this, {title, series, format, minTop, binary, idle});
    this.frame = h('div', {
      class: 'plot', tabindex: 0, role: 'img',
      pointermove: event => this.#point(event), keydown: event => this.#step(event),
      pointerleave: () => this.#setCursor(null), blur: () => this.#setCursor(null),
    }, this.#plot);
    this.element = h('section', {class: 'card chart'}, h('header', {}, h('h2', {}, title), this.#when, this.#legend), this.frame);
  }

  // show draws the samples, which cover the given number of seconds up to the last one.
  show(samples, seconds) {
    this.#samples = samples;
    this.#seconds = seconds;
    this.#draw();
  }

  #x(time) {
    const width = this.frame.clientWidth - margin.left - margin.right;
    return margin.left + width * (1 - (this.#samples.at(-1).time - time) / 1000 / this.#seconds);
  }

  #draw() {
    if (this.#samples.length === 0) return;
    const values = this.series.flatMap(s => this.#samples.map(sample => sample[s.field])).filter(value => value != null);
    const top = roundUp(Math.max(this.minTop, ...values), this.binary);
    const y = value => margin.top + (height - margin.top - margin.bottom) * (1 - value / top);
    const marked = this.#samples.find(sample => sample.time === this.#cursor), shown = marked ?? this.#samples.at(-1);
    const waiting = this.#samples.every(sample => sample.total == null);
    this.#plot.replaceChildren(
      this.#axes(top, y),
      ...this.series.map((s, i) => this.#line(s.field, y, i)).reverse(),
      svg('g', {},
        marked && svg('line', {class: 'cursor', x1: this.#x(marked.time), x2: this.#x(marked.time), y1: y(0), y2: y(top)}),
        values.length === 0 && svg('text', {x: '55%', y: y(top * 0.6), 'text-anchor': 'middle'}, waiting ? 'Collecting data…' : this.idle)));

    const readings = this.series.map(s => [s.label, this.format(shown[s.field] ?? null)]);
    update(this.#when, marked && clock(marked.time));
    update(this.#legend, readings.map(([label, value], i) => h('span', {class: `series-${i}`}, `${label} `, h('b', {}, value))));
    this.frame.setAttribute('aria-label', `${this.title} ${marked ? `at ${clock(marked.time)}` : 'now'}: ${readings.map(r => r.join(' ')).join(', ')}`);
  }

  #axes(top, y) {
    const right = this.frame.clientWidth - margin.right, end = this.#samples.at(-1).time, parts = [];
    for (let i = 0; i <= gridLines; i++) {
      const value = top * i / gridLines;
      parts.push(svg('line', {class: 'grid', x1: margin.left, x2: right, y1: y(value), y2: y(value)}),
        svg('text', {x: margin.left - 8, y: y(value) + 4, 'text-anchor': 'end'}, this.format(value)));
    }
    for (const [i, anchor] of ['end', 'middle', 'start'].entries()) {
      const time = end - i * this.#seconds * 500;
      parts.push(svg('text', {x: this.#x(time), y: height - 4, 'text-anchor': anchor}, clock(time)));
    }
    return svg('g', {}, parts);
  }

  // line draws one series, with a gap wherever it has no value. A single value is a dot.
  #line(field, y, index) {
    const runs = [];
    let previous = null;
    for (const sample of this.#samples) {
      if (sample[field] != null) {
        if (previous?.[field] == null || sample.time - previous.time > 1000 * maxGapSeconds) runs.push([]);
        runs.at(-1).push([this.#x(sample.time).toFixed(1), y(sample[field]).toFixed(1)]);
      }
      previous = sample;
    }
    return svg('g', {class: `series-${index}`},
      index === 0 && svg('path', {class: 'area', d: runs.map(run => `M${run.join('L')}V${y(0)}H${run[0][0]}Z`).join('')}),
      svg('path', {class: 'line', d: runs.map(run => `M${run.join('L')}h0`).join('')}));
  }

  #setCursor(time) {
    this.#cursor = time;
    this.#draw();
  }

  #point(event) {
    const x = event.clientX - this.frame.getBoundingClientRect().left, distance = sample => Math.abs(this.#x(sample.time) - x);
    if (this.#samples.length > 0) this.#setCursor(this.#samples.reduce((a, b) => distance(b) < distance(a) ? b : a).time);
  }

  #step(event) {
    const last = this.#samples.length - 1, found = this.#samples.findIndex(sample => sample.time === this.#cursor), at = found < 0 ? last : found;
    const to = {ArrowLeft: Math.max(0, at - 1), ArrowRight: at + 1, Home: 0, End: last + 1}[event.key];
    if (to === undefined || event.altKey) return;
    event.preventDefault();
    this.#setCursor(this.#samples[to]?.time ?? null);
  }
}

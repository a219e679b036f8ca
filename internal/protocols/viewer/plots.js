// Plots over time, for network and overload scenarios. They read these fields of the nodes' states:
//   carrying  for each channel of a link, the node whose traffic it carries, "idle" or "collision"
//   cwnd      the congestion window of a sender, in segments; ssthresh is where its slow start ends
//   backlog   the requests at a server; work says whether the one in progress ends "in time" or "too late"

const plotArea = {left: 34, right: 290, top: 20, bottom: 112, width: 300, height: 146};
const recentTime = 100e6; // ns; the mean of a longer run hides how the shares have changed
let plots = []; // of the run: {figure, update(n)}

// niceStep returns 1, 2 or 5 times a power of ten, which divides a range into at most so many parts.
function niceStep(range, parts) {
  const power = 10 ** Math.floor(Math.log10(range / parts));
  return power * [1, 2, 5, 10].find(factor => power * factor * parts >= range);
}

// stretches returns the states of a node as {from, to, state}, with times. A crash ends one.
function stretches(node) {
  const changes = [...states.get(node)?.events ?? [], ...lives.get(node)?.events.filter(e => e.kind === "crash") ?? []].sort((a, b) => a.seq - b.seq);
  return changes.map((e, i) => ({from: e.time, to: (changes[i + 1] ?? events.at(-1)).time, state: e.state}));
}

// Plot has axes, a legend, and a cursor at the time of the selected event.
class Plot {
  constructor(id, title, unit, highest, parts) {
    const {left, right, top, bottom, width, height} = plotArea, step = Math.max(1, niceStep(highest, parts));
    this.end = events.at(-1).time;
    this.highest = Math.ceil(highest / step) * step;
    const ticks = (end, by) => Array.from({length: Math.floor(end / by) + 1}, (_, i) => i * by);
    const text = (kind, x, y, label) => make("svg:text", {class: kind, x, y}, label);
    this.data = make("svg:g");
    this.future = make("svg:rect", {class: "future", y: top - 1, height: bottom - top + 1});
    this.cursor = make("svg:path", {class: "cursor"});
    this.legend = make("ul");
    const picture = make("svg:svg", {viewBox: `0 0 ${width} ${height}`, role: "img", "aria-label": `${title} over time`},
      ...ticks(this.highest, step).flatMap(v => [make("svg:path", {class: "grid", d: `M${left} ${this.y(v)}H${right}`}), text("y", left - 5, this.y(v), v)]),
      ...ticks(this.end, niceStep(this.end, 6)).flatMap(t =>
        [make("svg:path", {class: "axis", d: `M${this.x(t)} ${bottom}v4`}), text("x", this.x(t), bottom + 12, +(t / 1e6).toFixed(3))]),
      text("unit", 0, 6, unit), text("x", (left + right) / 2, bottom + 27, "time (ms)"),
      this.data, this.future, make("svg:path", {class: "axis", d: `M${left} ${top}V${bottom}H${right}`}), this.cursor);
    picture.onclick = click => {
      const box = picture.getBoundingClientRect(), time = ((click.clientX - box.left) / box.width * width - left) / (right - left) * this.end;
      go(events.findLast(e => e.time <= time)?.seq ?? 1);
    };
    this.figure = make("figure", {id, class: "plot"}, make("h2", {}, title), picture, this.legend);
  }

  x(time) { return +(plotArea.left + (plotArea.right - plotArea.left) * time / this.end).toFixed(2); }
  y(value) { return +(plotArea.bottom - (plotArea.bottom - plotArea.top) * value / this.highest).toFixed(2); }

  // show moves the cursor to event n. An entry of the legend is [classes of its sample, text].
  show(n, entries) {
    const x = this.x(events[n - 1].time);
    this.cursor.setAttribute("d", `M${x} ${plotArea.top - 4}V${plotArea.bottom}`);
    this.future.setAttribute("x", x);
    this.future.setAttribute("width", plotArea.right - x + 1);
    this.legend.replaceChildren(...entries.map(([classes, text]) => make("li", {}, ...classes ? [make("i", {class: classes})] : [], text)));
  }
}

// flowColour gives a sender the same colour in all plots.
const flowColour = node => lanes.has(node) ? `colour${lanes.get(node) % 3}` : "collision";

// utilizationPlot stacks, for each interval, the share of the link's capacity that each sender used.
function utilizationPlot(node) {
  const carrying = stretch => Array.isArray(stretch?.state?.carrying) ? stretch.state.carrying : [];
  const uses = stretches(node).flatMap((s, i, all) => carrying(s).filter(what => what !== "idle" && s.to > s.from).map(what => ({
    what: carrying(all[i + 1]).includes("collision") ? "collision" : what, // the start of a frame that collides is wasted too
    from: s.from, to: s.to, share: 1 / carrying(s).length,
  })));
  const users = [...header.nodes, "collision"].filter(what => uses.some(use => use.what === what));
  const percent = (what, from, to) => to > from ? 100 / (to - from) *
    uses.reduce((sum, use) => use.what === what ? sum + use.share * Math.max(0, Math.min(to, use.to) - Math.max(from, use.from)) : sum, 0) : 0;

  const interval = niceStep(events.at(-1).time, 50);
  const plot = new Plot("utilization", "Utilization", `% of capacity, per ${duration(interval)}`, 100, 2);
  for (let from = 0; from < plot.end; from += interval) {
    const to = Math.min(from + interval, plot.end);
    let below = 0;
    for (const what of users) {
      const above = below + percent(what, from, to);
      if (above > below) plot.data.append(make("svg:path", {class: `bar ${flowColour(what)}`, d: `M${plot.x(from)} ${plot.y(below)}V${plot.y(above)}H${plot.x(to)}V${plot.y(below)}z`}));
      below = above;
    }
  }
  const recent = now => users.map(what => `${what} ${Math.round(percent(what, now - recentTime, now))}%`).join(", ");
  return {figure: plot.figure, update: n => plot.show(n, [["", "mean so far:"],
    ...users.map(what => [`bar ${flowColour(what)}`, `${what} ${Math.round(percent(what, 0, events[n - 1].time))}%`]),
    ...users.length ? [] : [["", "idle"]],
    ...users.length > 1 && events[n - 1].time > recentTime ? [["", `last ${duration(recentTime)}: ${recent(events[n - 1].time)}`]] : []])};
}

// windowPlot draws the congestion window and the slow-start threshold of each sender.
function windowPlot(nodes) {
  const series = nodes.map(node => [node, stretches(node)]);
  const highest = series.flatMap(([, all]) => all).reduce((most, {state}) => Number.isFinite(state?.cwnd) ? Math.max(most, state.cwnd) : most, 1);
  const plot = new Plot("congestion", "Congestion window", "segments", highest, 5);
  for (const field of ["ssthresh", "cwnd"]) {
    for (const [node, all] of series) {
      const has = stretch => Number.isFinite(stretch?.state?.[field]);
      const d = all.map((s, i) => has(s) ? `${has(all[i - 1]) ? "V" : `M${plot.x(s.from)} `}${plot.y(s.state[field])}H${plot.x(s.to)}` : "").join("");
      if (d) plot.data.append(make("svg:path", {class: `${field} ${flowColour(node)}`, d}));
    }
  }
  const value = (node, n) => {
    const cwnd = states.last(node, n)?.state?.cwnd;
    return standing(node, n) !== "down" && Number.isFinite(cwnd) ? +cwnd.toFixed(1) : "none";
  };
  const threshold = plot.data.querySelector(".ssthresh") ? [["ssthresh", "ssthresh"]] : [];
  return {figure: plot.figure, update: n => plot.show(n, [...nodes.map(node => [`cwnd ${flowColour(node)}`, `${node}: cwnd ${value(node, n)}`]), ...threshold])};
}

// backlogPlot draws the length of a server's queue, colored by whether its work is useful.
function backlogPlot(node) {
  const busy = stretches(node).filter(s => s.to > s.from && Number.isFinite(s.state?.backlog) && s.state.backlog > 0);
  const plot = new Plot("backlog", "Server's queue", "requests", busy.reduce((most, s) => Math.max(most, s.state.backlog), 1), 4);
  for (const {from, to, state} of busy) {
    const d = `M${plot.x(from)} ${plot.y(0)}V${plot.y(state.backlog)}H${plot.x(to)}V${plot.y(0)}z`;
    plot.data.append(make("svg:path", {class: state.work === "in time" ? "bar colour2" : "bar wasted", d}));
  }
  return {figure: plot.figure, update: n => plot.show(n, [["bar colour2", "replies in time"], ["bar wasted", "replies too late"]])};
}

// makePlots draws the plots of a new run. After that, only their cursors and legends change.
function makePlots() {
  const having = test => events.at(-1)?.time > 0 ? header.nodes.filter(node => states.get(node)?.events.some(e => test(e.state))) : [];
  const senders = having(state => Number.isFinite(state?.cwnd));
  const windowGrows = having(state => state?.cwnd > 1).length > 0;
  plots = [...having(state => Array.isArray(state?.carrying)).slice(0, 1).map(utilizationPlot), ...windowGrows ? [windowPlot(senders)] : []];
  plots.push(...having(state => Number.isFinite(state?.backlog)).slice(0, 1).map(backlogPlot));
  at("plots").hidden = !plots.length;
  at("plots").replaceChildren(...plots.map(plot => plot.figure));
}

function showPlots() {
  for (const plot of plots) plot.update(cursor);
}

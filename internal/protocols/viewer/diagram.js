// The space-time diagram: a row for each event, a line for each node, and the
// words beside them. Only the rows that pass the filter and are in view exist.

let row = 26; // height, in pixels; the latest Diagram sets it

// label is the name of a node, with a star if it is faulty.
const label = node => conduct(node) ? node + "*" : node;

// make returns an element with attributes and children. A name with "svg:" is one of SVG.
function make(name, attributes = {}, ...children) {
  const element = name.startsWith("svg:")
    ? document.createElementNS("http://www.w3.org/2000/svg", name.slice(4)) : document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
  element.append(...children);
  return element;
}

// Diagram draws events for a width in pixels.
class Diagram {
  constructor(width) {
    const wide = width > 520, longest = Math.max(...header.nodes.map(node => label(node).length));
    this.width = width;
    this.wide = wide;
    this.clock = wide ? 120 : 0; // room for the number and the time, if there is any
    // Room for the node before the words, if there is any, in digits. Letters such as m are wider.
    this.name = wide || longest < 4 ? Math.min(1.15 * longest, 15) : 0;
    const text = wide ? Math.max(220 + 9 * this.name, 0.48 * width) : 232;
    this.lane = Math.max(14, Math.min(130, (width - this.clock - text) / shownNodes.length));
    this.upright = this.lane < 9 * longest; // names that would not fit
    // If a message with its body or a report does not fit in a line, all rows get two. The widths are estimates.
    const room = width - this.clock - this.lane * shownNodes.length - 9 * this.name - 24;
    this.stacked = events.some(e => (e.message?.body || e.kind === "notify") && 8 * words(e).join("").length + 6 * briefBody(e).length > room);
    row = this.stacked ? 36 : 26;
    document.body.style.setProperty("--row", row + "px");
  }

  x(node) { return (shownNodes.indexOf(node) + 0.5) * this.lane; }

  // part returns the rows after the first from, up to row to.
  part(from, to) {
    const y = seq => (shown.count(seq) + (seq > events.length) - from - 0.5) * row;
    const width = this.lane * shownNodes.length, height = (to - from) * row, rows = shown.events.slice(from, to);
    const inView = a => passes(a.from) && !hidden.nodes.has(a.message.to) && y(a.from.seq) < height + row && y((a.to ?? a.from).seq) > -2 * row;
    const picture = make("svg:svg", {width, height, "aria-hidden": "true"},
      ...shownNodes.flatMap(node => this.line(node, height, y)),
      ...arrows.filter(inView).map(a => this.arrow(a, y)),
      ...rows.flatMap(e => this.dot(e, y(e.seq), width)));
    picture.style.left = this.clock + "px";
    const list = make("ol", {start: from + 1}, ...rows.map(e => this.row(e)));
    list.style.setProperty("--clock", this.clock + "px");
    list.style.setProperty("--lanes", width + "px");
    list.style.setProperty("--name", this.name + "ch");
    return make("div", {class: this.stacked ? "part stacked" : "part"}, picture, list);
  }

  // line is a node's, in pieces: up, paused, or hatched while it is down.
  line(node, height, y) {
    const pieces = [], changes = lives.get(node)?.events ?? [];
    for (let i = -1; i < changes.length; i++) {
      const begin = i < 0 ? 0 : changes[i].seq, end = changes[i + 1]?.seq ?? events.length + 1;
      const top = Math.max(y(begin), -row), bottom = Math.min(y(end), height + row), how = standing(node, begin);
      if (top >= bottom) continue;
      pieces.push(how === "down"
        ? make("svg:rect", {class: how, x: this.x(node) - 6, width: 12, y: top, height: bottom - top})
        : make("svg:path", {class: `line ${how} ${conduct(node)}`, d: `M${this.x(node)} ${top}V${bottom}`}));
    }
    return [make("svg:path", {class: "target", "data-node": node, d: `M${this.x(node)} 0V${height}`}), ...pieces];
  }

  // arrow is a message. One that is lost ends in a cross, one that is on its way
  // when the run ends, in nothing.
  arrow({message, from, to}, y) {
    const arrives = to?.kind === "receive", part = arrives ? 1 : 0.6;
    const x1 = this.x(message.from), y1 = y(from.seq), y2 = to ? y(to.seq) : y1 + row;
    const x2 = x1 + (this.x(message.to) - x1) * part;
    const length = Math.hypot(x2 - x1, y2 - y1) || 1, dx = (x2 - x1) / length, dy = (y2 - y1) / length;
    const end = arrives ? 6 : 0, tx = x2 - dx * end, ty = y2 - dy * end;
    const head = turn => `M${tx} ${ty}l${-7 * dx + turn * dy} ${-7 * dy - turn * dx}`;
    const shape = x1 === x2 ? `M${x1} ${y1}C${x1 + 30} ${y1} ${x1 + 30} ${y2} ${x2} ${y2}` : `M${x1} ${y1}L${tx} ${ty}`;
    const parts = [make("svg:path", {class: "target", d: shape}), make("svg:path", {class: `arrow ${look(message.kind)}`, d: shape})];
    if (arrives) parts.push(make("svg:path", {class: `head ${look(message.kind)}`, d: head(3.5) + head(-3.5)}));
    if (to?.kind === "lose") parts.push(cross(x2, y2));
    return make("svg:g", {"data-message": message.id}, ...parts);
  }

  dot(e, y, width) {
    if (!e.node) return e.kind === "lose" ? [] : [make("svg:path", {class: `world ${e.kind}`, d: `M0 ${y}H${width}`})];
    if (e.kind === "crash") return [cross(this.x(e.node), y)];
    const kind = e.message ? look(e.message.kind) : "";
    return [make("svg:circle", {class: `dot ${kind}`, "data-seq": e.seq, cx: this.x(e.node), cy: y, r: e.message ? 4.5 : 3.5})];
  }

  row(e) {
    const [before, what, after] = words(e), body = briefBody(e), sameTime = shown.last(e.seq - 1)?.time === e.time;
    return make("li", {"data-seq": e.seq, class: faults.includes(e.kind) ? "fault" : e.kind},
      ...this.wide ? [make("i", {}, e.seq), make("time", {}, sameTime ? "" : duration(e.time))] : [],
      make("b", {class: conduct(e.node)}, this.name && e.node ? label(e.node) : ""),
      make("span", {title: `${before}${what}${after} ${body}`.trim()}, before, make("strong", e.message ? {class: look(e.message.kind), "data-message": e.message.id} : {}, what), after,
        make("small", {}, body)));
  }

  // names are those of the nodes, each above its line.
  names() {
    const names = make("div", {class: this.upright ? "names upright" : "names", "aria-hidden": "true"}, ...shownNodes.map(node => {
      const name = make("span", {title: `${node} ${conduct(node)}`.trim(), class: conduct(node), "data-node": node}, make("b", {}, label(node)));
      name.style.width = this.lane + "px";
      if (this.upright) name.style.lineHeight = this.lane + "px"; // so that it is above its line
      return name;
    }));
    names.style.paddingLeft = this.clock + "px";
    return names;
  }
}

// briefBody returns the body of an event's message for its row: text as it is, and of a JSON object the
// fields that are not nested.
function briefBody(e) {
  const body = e.message?.body ?? "";
  if (body[0] !== "{") return body[0] === "[" ? "" : body;
  return [...bodyLines(body).values()].filter(line => line.text && !line.depth).map(line => `${line.name} ${line.text}`).join(", ");
}

// look returns the classes of a kind of message. Of nine kinds no two look alike, and
// those that follow each other differ in their lines too: not all people see colours.
function look(kind) {
  const i = kinds.indexOf(kind);
  return `colour${i % 3} dash${(i + Math.floor(i / 3)) % 3}`;
}

function cross(x, y) {
  return make("svg:path", {class: "cross", d: `M${x - 5} ${y - 5}l10 10m0-10l-10 10`});
}

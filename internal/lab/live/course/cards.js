// What the card of a node shows after event n. Changes since event from are marked. The lesson's
// picture chooses the parts; see Picture in package course.

// The state diagrams of two-phase commit. An edge is [from, to, path, x and y of its label, lines of its label].
const machineStates = {INIT: [112, 13], WAIT: [112, 72], READY: [112, 72], ABORT: [42, 137], COMMIT: [182, 137]};
const stateMachines = {
  coordinator: [
    ["INIT", "WAIT", "M112 25V59m-4-7l4 7 4-7", 165, 35, "send", "VOTE-REQ"],
    ["WAIT", "ABORT", "M104 84L68 124m2-8l-2 8 8-2", 38, 94, "VOTE-ABORT", "or timeout"],
    ["WAIT", "COMMIT", "M120 84L156 124m-8-2l8 2-2-8", 186, 94, "VOTE-COMMIT", "from all"],
  ],
  worker: [
    ["INIT", "READY", "M112 25V59m-4-7l4 7 4-7", 168, 35, "send", "VOTE-COMMIT"],
    ["INIT", "ABORT", "M74 13H14V124m-4-7l4 7 4-7", 58, 35, "VOTE-ABORT", "or timeout"],
    ["READY", "ABORT", "M104 84L68 124m2-8l-2 8 8-2", 52, 94, "GLOBAL-", "ABORT"],
    ["READY", "COMMIT", "M120 84L156 124m-8-2l8 2-2-8", 180, 94, "GLOBAL-", "COMMIT"],
  ],
};

// stateDiagram marks a node's state, and the transitions that it has made since it last started.
function stateDiagram(edges, node, n) {
  const started = lives.get(node).events.findLast(e => e.kind === "start" && e.seq <= n)?.seq ?? 0;
  const now = states.last(node, n)?.state.state;
  const history = [states.last(node, started), ...states.get(node).events.filter(e => e.seq > started && e.seq <= n)].map(e => e?.state.state);
  const isTaken = (from, to) => history.some((state, i) => state === from && history[i + 1] === to);
  return make("svg:svg", {class: "machine", viewBox: "0 0 224 150", role: "img", "aria-label": `State diagram, in ${now}`},
    ...edges.map(([from, to, d, x, y, ...text]) => make("svg:g", {class: isTaken(from, to) ? "taken" : ""},
      make("svg:path", {d}), ...text.map((line, i) => make("svg:text", {x, y: y + 13 * i}, line)))),
    ...[...new Set(edges.flatMap(edge => edge.slice(0, 2)))].map(name => {
      const [x, y] = machineStates[name];
      return make("svg:g", {class: name === now ? "now" : ""},
        make("svg:rect", {x: x - 38, y: y - 12, width: 76, height: 24, rx: 12}), make("svg:text", {x, y}, name));
    }));
}

// extract returns what a regular expression selects of a text: its groups, or else its match.
function extract(pattern, text) {
  const match = pattern && new RegExp(pattern).exec(text);
  return !match ? "" : match.length > 1 ? match.slice(1).filter(Boolean).join(" ") : match[0];
}

// fieldsOf returns [label, text] for the parts of a node's state that the picture shows. A state that is only text is shown whole.
function fieldsOf(picture, node, n) {
  const state = states.last(node, n)?.state ?? "";
  if (!isNested(state)) return String(state).split("; ").filter(Boolean).map(line => ["", line]);
  return (picture.fields ?? []).flatMap(field => {
    const [path, title] = field.split("="), name = path.startsWith(`${node}.`) ? path.slice(node.length + 1) : path;
    const value = state[name] ?? name.split(".").reduce((inner, key) => inner?.[key], state);
    return value === undefined ? [] : [[title ?? (name === "state" ? "" : name), brief(value) ?? JSON.stringify(value)]];
  });
}

// noteOf returns the node's latest notice since it started, or a command or timer of this step, as [event, text].
function noteOf(picture, node, from, n) {
  for (let e, i = n; picture.note && (e = events[--i]);) {
    if (e.node !== node) continue;
    if (e.kind === "crash" || picture.fresh && e.seq <= from) break;
    const counts = e.kind === "notify" || e.seq > from && (e.kind === "timer" || e.kind === "command");
    const text = counts && extract(picture.note, words(e).join(""));
    if (text) return [e, text];
  }
  return [];
}

// writesOf returns the events that name records of a node's log. A crash does if it interrupts a write.
const writesOf = node => events.filter(e => e.node === node && e.text && (e.kind === "persist" || e.kind === "crash"));

function logLine(node, from, n) {
  const records = writesOf(node).filter(e => e.seq <= n);
  return make("p", {class: "log"}, make("span", {}, records.length ? "log" : "empty log"),
    ...records.map(e => make("b", {class: e.seq > from ? "new" : ""}, e.text)));
}

function cardContent(picture, node, from, n) {
  const before = fieldsOf(picture, node, from).map(String), [noted, note] = noteOf(picture, node, from, n);
  const marked = (text, isNew) => isNew ? make("mark", {}, text) : text;
  const condition = {down: "✕ crashed", paused: "paused"}[standing(node, n)] ?? (conduct(node) && "traitor");
  const edges = stateMachines[picture.diagrams?.[node]];
  const hasForgotten = lesson.scenario && !picture.durable && [from, n].every(row => standing(node, row) === "down");
  const fields = hasForgotten ? [] : fieldsOf(picture, node, n); // only the step of a crash shows what it destroys
  return make("div", {},
    make("h2", {}, picture.names?.[node] ?? node, " ", make("em", {}, condition)),
    edges ? stateDiagram(edges, node, n) : "",
    ...figures[picture.figure]?.content?.(node, from, n) ?? [],
    ...fields.map(([title, text]) =>
      make("p", {class: "field"}, make("span", {}, title), " ", marked(text, !before.includes(String([title, text]))))),
    picture.leases ? leaseLine(node, n) : "",
    picture.logs && writesOf(node).length || edges ? logLine(node, from, n) : "",
    note ? make("p", {class: "note"}, marked(note, noted.seq > from)) : "");
}

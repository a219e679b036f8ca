// The panels beside the diagram, which show the run as it was at the cursor.

// definitions returns the terms and descriptions for the result of lines. Those whose text
// differs from that in before are marked.
function definitions(now, before = now) {
  return [...now].flatMap(([path, {name, text, depth}]) =>
    [make("dt", {class: `in${depth}`}, name), make("dd", {}, before.get(path)?.text === text ? text : make("mark", {}, text))]);
}

// bodyLines is lines for the body of a message, which is often JSON.
function bodyLines(body) {
  try {
    const value = JSON.parse(body);
    if (isNested(value)) return lines(Array.isArray(value) ? {body: value} : value);
  } catch {
    // It is plain text.
  }
  return lines(body ? {body} : {});
}

function showEvent() {
  const e = events[cursor - 1];
  at("event-title").textContent = `Row ${cursor} of ${events.length}`;
  if (!e) return;
  const facts = {time: duration(e.time)};
  if (e.message) facts.message = `number ${e.message.id}`;
  at("what").ariaLive = timer ? "off" : "polite"; // nobody reads aloud as fast as it plays
  at("what").replaceChildren(make("b", {}, e.node ?? ""), " ", words(e).join(""));
  at("facts").replaceChildren(...definitions(lines(facts)), ...definitions(bodyLines(e.message?.body)));
}

// stateLines is lines for the state of a node after event n. The lock order has its own panel.
function stateLines(node, n) {
  const state = states.last(node, n)?.state;
  if (!usesLocks || !hasLockOrder(state)) return lines(state);
  const {lockOrder, "lock order": relabeled, ...rest} = state;
  return lines(rest);
}

// showNodes shows the state of each node, and marks what the event has changed.
function showNodes() {
  at("nodes").replaceChildren(...shownNodes.map(node => {
    const how = standing(node, cursor), state = definitions(stateLines(node, cursor), stateLines(node, cursor - 1));
    return make("article", {class: how, "data-node": node}, make("h3", {}, node, ...conduct(node) ? [make("em", {class: "faulty"}, "faulty")] : [], make("small", {}, how)), make("dl", {}, ...state));
  }));
}

function showLockOrder() {
  at("lock-order").hidden = !usesLocks;
  if (!usesLocks) return;
  const edges = header.nodes.map(node => states.last(node, cursor)?.state).filter(hasLockOrder).flatMap(lockEdges);
  at("lock-graph").replaceChildren(lockGraph(edges));
}

function showMessages() {
  const counts = kinds.map(kind => [kind, sent.get(kind).count(cursor), sent.get(kind).events.length]);
  const sum = column => counts.reduce((total, line) => total + line[column], 0);
  at("messages").replaceChildren(...[...counts, ["total", sum(1), sum(2)]].map(([kind, now, all], i) =>
    make("tr", {}, make("th", {scope: "row", class: i < kinds.length ? look(kind) : "total"}, kind), make("td", {}, now), make("td", {}, all))));
}

// colour returns the outcome that a violation stands for, or that of none.
const colour = violation => !violation ? "green" : violation.kind === "blocked" ? "blocked" : "red";

function showVerdict() {
  const violation = violations.events.find(e => e.seq <= cursor), badge = at("badge");
  badge.className = colour(violation);
  badge.title = violation?.text ?? "";
  badge.disabled = !violations.events.length;
  at("verdict").textContent = {green: "✓ invariants hold", blocked: "■ blocked", red: "✕ violated"}[colour(violation)];
}

// showOutcome shows how the whole run ends.
function showOutcome() {
  const violation = violations.events[0], outcome = at("outcome");
  outcome.className = colour(violation);
  outcome.title = violation ? "Go to this row (v)" : "";
  outcome.disabled = !violation;
  at("outcome-text").replaceChildren(make("b", {}, `This run ends ${colour(violation)}`), " ", violation?.text ?? "All invariants hold.");
}

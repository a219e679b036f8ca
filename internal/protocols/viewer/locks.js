// The lock-order graph. An arrow from one lock to another means that a thread has
// requested the second while holding the first. A cycle makes a deadlock possible; it is
// one when a thread is waiting on each of its arrows.

// onCycle reports whether edges lead from the end of an edge back to its start.
function onCycle(edge, edges) {
  const reached = new Set([edge.wanted]);
  for (const lock of reached) for (const e of edges) if (e.held === lock) reached.add(e.wanted);
  return reached.has(edge.held);
}

// lockGraph draws edges, each {held, wanted, thread, waiting}, with the locks on an ellipse.
function lockGraph(edges) {
  const locks = [...new Set(edges.flatMap(e => [e.held, e.wanted]))].sort();
  const width = 280, height = locks.length > 2 ? 200 : locks.length ? 110 : 0, box = {x: 38, y: 12};
  const place = lock => {
    const angle = 2 * Math.PI * locks.indexOf(lock) / locks.length - (locks.length > 2 ? 0 : Math.PI / 2);
    return {x: width / 2 + 96 * Math.sin(angle), y: height / 2 + (locks.length === 3 ? 14 : 0) - 80 * Math.cos(angle)};
  };
  // border returns where the line from a lock's centre to a point leaves its box.
  const border = (from, to) => {
    const dx = to.x - from.x, dy = to.y - from.y, part = 1 / Math.max(Math.abs(dx) / (box.x + 3), Math.abs(dy) / (box.y + 3));
    return {x: from.x + dx * part, y: from.y + dy * part};
  };

  const waiting = edges.filter(e => e.waiting), deadlocked = waiting.filter(e => onCycle(e, waiting));
  const arrow = same => { // the edges between one pair of locks
    const from = place(same[0].held), to = place(same[0].wanted), length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
    const beside = by => ({x: (from.x + to.x) / 2 + by * (to.y - from.y) / length, y: (from.y + to.y) / 2 - by * (to.x - from.x) / length});
    const bend = beside(locks.length > 2 ? 18 : 44), label = beside(locks.length > 2 ? 24 : 38);
    const start = border(from, bend), end = border(to, bend), angle = Math.atan2(end.y - bend.y, end.x - bend.x);
    const barb = turn => `M${end.x} ${end.y}l${-8 * Math.cos(angle + turn)} ${-8 * Math.sin(angle + turn)}`;
    const now = same.filter(e => e.waiting), threads = (now.length ? now : same).map(e => e.thread).join(", ");
    const kind = same.some(e => deadlocked.includes(e)) ? "deadlock" : onCycle(same[0], edges) ? "cycle" : "";
    return make("svg:g", {class: `edge ${kind} ${now.length ? "waiting" : ""}`},
      make("svg:title", {}, `thread ${threads}: ${same[0].held}, then ${same[0].wanted}`),
      make("svg:path", {class: "shaft", d: `M${start.x} ${start.y}Q${bend.x} ${bend.y} ${end.x} ${end.y}`}),
      make("svg:path", {d: barb(0.45) + barb(-0.45)}),
      make("svg:text", label, threads));
  };
  const pairs = new Map();
  for (const e of edges) pairs.set(`${e.held}\0${e.wanted}`, [...pairs.get(`${e.held}\0${e.wanted}`) ?? [], e]);

  const caption = deadlocked.length ? "Deadlock: a cycle of waiting threads"
    : edges.some(e => onCycle(e, edges)) ? "A cycle: deadlock is possible"
    : edges.length ? "No cycle" : "No nested locks so far";
  const key = edges.length ? "held → requested, by thread; solid: waiting" : "";
  return make("svg:svg", {class: "locks", width, viewBox: `0 0 ${width} ${height + 40}`, role: "img", "aria-label": `Lock-order graph. ${caption}`},
    ...[...pairs.values()].map(arrow),
    ...locks.map(lock => {
      const {x, y} = place(lock);
      return make("svg:g", {class: deadlocked.some(e => e.held === lock) ? "lock deadlock" : "lock"},
        make("svg:rect", {x: x - box.x, y: y - box.y, width: 2 * box.x, height: 2 * box.y, rx: 6}), make("svg:text", {x, y}, lock));
    }),
    make("svg:text", {class: deadlocked.length ? "caption deadlock" : "caption", x: width / 2, y: height + 10}, caption),
    make("svg:text", {class: "key", x: width / 2, y: height + 29}, key));
}

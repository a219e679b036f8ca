// A time line from each card, with its stamped events. They are evenly spaced, in the order of the run.

// stampOf returns [action, timestamp] if an event has a place on a time line.
function stampOf(e) {
  if (e.kind === "notify") return /^"([^"]*)" at ([^"]*)$/.exec(e.text)?.slice(1);
  return e.idle ? undefined : {crash: ["crash", "✕"], start: ["restart", "↻"], lose: ["", ""]}[e.kind];
}

function drawTimelines(messages, from, n) {
  const canvas = new Canvas(), {em, area} = canvas, isVertical = area.bottom > area.right;
  const [across, side] = isVertical ? ["x", "bottom"] : ["y", "right"];
  const point = (time, lane) => isVertical ? {x: lane, y: time} : {x: time, y: lane};
  const laneOf = node => centerOf(boxOf(cards.get(node)))[across], nodeOf = e => e.node ?? e.message.to;
  const shown = events.slice(0, lastRow()).filter(e => stampOf(e) && cards.has(nodeOf(e)));
  const rank = e => e.kind === "lose" ? e.seq + 1.5 : e.seq; // the trace has a loss before the stamp of its sending
  shown.sort((a, b) => rank(a) - rank(b));
  const start = canvas.cards[0][side], end = area[side] - em / 2;
  const timeOf = e => e ? start + (end - start) * (shown.indexOf(e) + 0.6) / (shown.length + 0.2) : end;
  const axis = isVertical ? 1.8 * em : area.bottom - 0.8 * em;
  canvas.label("instant", point(start / 2, axis), "real time");
  for (const node of cards.keys()) canvas.arrow("axis", "arrived", point(start, laneOf(node)), point(end, laneOf(node)));

  const concurrent = events.slice(from, n).find(e => e.text?.includes(" is concurrent with "));
  for (const e of shown.filter(e => e.seq <= n && e.kind !== "lose")) {
    const [action, stamp] = stampOf(e), place = point(timeOf(e), laneOf(e.node));
    const isNamedBy = other => other?.text.includes(e.text);
    const remark = isNamedBy(violationAt(n)) ? "⚠ out of order" : isNamedBy(concurrent) ? "concurrent" : "";
    const isMarked = concurrent ? isNamedBy(concurrent) : e.seq > from;
    const classes = `stamp ${e.kind} ${isMarked ? "new" : ""} ${isNamedBy(violationAt(n)) ? "violates" : ""}`;
    const isBelow = e.kind === "crash" || events[e.seq - 2].kind === "receive";
    const words = make("small", {class: isBelow ? "below" : ""}, action, make("b", {}, remark));
    canvas.label(classes, place, make("b", {}, extract(lesson.picture.body, stamp) || stamp), words);
    canvas.label("instant", point(timeOf(e), axis), duration(e.time));
  }
  for (const a of messages) {
    const [p, q] = [[a.from, a.message.from], [a.to, a.message.to]].map(([event, node]) =>
      point(timeOf(shown.find(e => event && rank(e) >= rank(event))), laneOf(node)));
    const stampAt = ({x, y}) => ({left: x - 1.5 * em, right: x + 1.5 * em, top: y - 0.8 * em, bottom: y + 0.8 * em});
    const place = {x: (p.x + q.x) / 2 - (isVertical ? 1 : 4.6) * em, y: (p.y + q.y) / 2 + (isVertical ? 2.2 : 0.3) * em};
    canvas.message(a, n, place, canvas.curve(stampAt(p), stampAt(q), 0, 0));
  }
}

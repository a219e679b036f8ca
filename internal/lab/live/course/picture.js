// The picture of a run with messages: a card for each node, and the messages of the current step.
// The output of a command is below it, and a plot beside it. The window receives the event "picture" after each drawing.

const mostMessages = 4; // between two nodes in one step; earlier ones are left out
const mostBeats = 6;    // drawings in the animation of one step

// These messages of a sketch are drawn like the arrows between threads and locks, while they are in flight.
const relations = new Map([["held by", "holds"], ["waits for", "waits"]]);

let cards = new Map(); // by node
let nextBeat = 0;      // the timer of the animation

const lastRow = () => played.steps.at(-1).row;

// messagesOf returns the messages that are in flight at some time of a step.
function messagesOf({from, row, only, keep = lesson.picture.keep}) {
  const hasCards = ({message: m}) => m.from !== m.to && cards.has(m.from) && cards.has(m.to);
  const isWanted = ({message: m, from: sending}) => only
    ? extract(only, `${m.from}->${m.to} ${m.kind} ${briefBody(sending)}`) : !sending.idle && !lesson.picture.hide?.includes(m.kind);
  const isPast = ({to}) => to?.seq <= from && !keep;
  const all = arrows.filter(a => a.from.seq <= row && !isPast(a) && hasCards(a) && isWanted(a)).sort((a, b) => a.from.seq - b.from.seq);
  const pair = ({message}) => String([message.from, message.to].sort());
  const isRecent = (a, i) => all.slice(i).filter(later => pair(later) === pair(a)).length <= mostMessages;
  const isToken = a => a.message.kind === "TOKEN"; // two hops of one token would look like two tokens
  const isEarlierHop = a => isToken(a) && all.some(later => isToken(later) && later.from.seq > a.to?.seq);
  return all.filter((a, i) => isRecent(a, i) && !isEarlierHop(a));
}

// messageColor gives an abort and a commit the same colors in every lesson about two-phase commit.
function messageColor(kind) {
  if (!lesson.picture.diagrams) return `colour${kinds.indexOf(kind) % 3}`;
  return kind.endsWith("ABORT") ? "colour1" : kind.endsWith("COMMIT") ? "colour2" : "colour0";
}

const fateAt = ({from, to}, n) => from.seq > n ? "unsent" : !(to?.seq <= n) ? "flying" : to.kind === "lose" ? "lost" : "arrived";

// wallOf returns one upright line for cut links, if they are all the links between the cards on its left and on its right.
function wallOf(cut, count) {
  const pairs = cut.map(({from, to}) => from.left < to.left ? [from, to] : [to, from]);
  const [lefts, rights] = [0, 1].map(side => [...new Set(pairs.map(pair => pair[side]))]);
  const left = Math.max(...lefts.map(box => box.right)), right = Math.min(...rights.map(box => box.left));
  const isPartition = lefts.length + rights.length === count && lefts.length * rights.length === cut.length;
  if (!isPartition || left >= right) return null;
  const x = (left + right) / 2, end = y => ({left: x, right: x, top: y, bottom: y});
  return {from: end(0), to: end(at("drawing").clientHeight), classes: "severed wall"};
}

// cutsAt returns the links that are cut after event n.
function cutsAt(n) {
  const hasBegun = fault => fault.row && fault.row <= n, hasEnded = fault => fault.until <= events[n - 1].time;
  return (played.summary?.faults ?? []).filter(f => hasBegun(f) && !hasEnded(f)).flatMap(f => f.links ?? []);
}

// wiresAt returns the links of a network, and those that are cut after event n.
function wiresAt(n, boxes) {
  const cuts = cutsAt(n), wires = new Map();
  for (const [links, classes] of [[lesson.picture.wires ?? played.summary?.links ?? [], "wire"], [cuts, "severed"]]) {
    for (const [a, b] of links.filter(link => link.every(node => cards.has(node)))) {
      wires.set(String([a, b].sort()), {from: boxes.get(a), to: boxes.get(b), classes});
    }
  }
  const all = [...wires.values()], cut = all.filter(wire => wire.classes === "severed"), wall = wallOf(cut, boxes.size);
  return wall ? [...all.filter(wire => !cut.includes(wire)), wall] : all;
}

// drawBeat draws the run after event n, within a step that began after event from. If before is not
// undefined, the messages move from where they were after that event.
function drawBeat(messages, from, n, before) {
  const {picture} = lesson, figure = figures[picture.figure];
  at("drawing").dataset.figure = picture.figure ?? "";
  for (const [node, card] of cards) {
    const content = cardContent(picture, node, from, n), how = standing(node, n);
    const isAccented = how !== "down" && extract(picture.accent, content.textContent);
    card.dataset.warning = warningOf(node, n, isAccented);
    const color = card.dataset.warning ? "violates" : isAccented && !violationAt(n) ? "accent" : "";
    card.className = `card ${card.dataset.shape} ${how} ${conduct(node)} ${color}`;
    card.firstChild.replaceWith(content);
  }
  if (figure?.draw) return figure.draw(messages.filter(a => a.from.seq <= n), from, n);
  at("figure").replaceChildren(...picture.figure && !figure ? [plotAt(picture.figure, n)] : []);
  const boxes = new Map([...cards].map(([node, card]) => [node, boxOf(card)]));
  drawArrows(messages.flatMap(a => {
    const {kind} = a.message, fate = fateAt(a, n), relation = relations.get(kind);
    const arrow = {from: boxes.get(a.message.from), to: boxes.get(a.message.to), title: kind, id: a.message.id};
    if (relation) return fate === "flying" ? [{...arrow, classes: relation, fate: "arrived"}] : [];
    const detail = extract(picture.body, briefBody(a.from));
    return [{...arrow, classes: messageColor(kind), detail, fate, was: before !== undefined && fateAt(a, before)}];
  }), wiresAt(n, boxes));
  if (picture.leases) drawClock(n);
}

// plotAt returns a copy of a plot of the trace's view.
function plotAt(id, n) {
  const plot = plots.find(p => p.figure.id === id);
  plot.update(n);
  const copy = plot.figure.cloneNode(true);
  copy.removeAttribute("id");
  return copy;
}

// beatsOf returns the events after which the animation of a step draws: the last of each time at which a message moves.
function beatsOf(messages, from, n) {
  const times = new Set(messages.flatMap(a => [a.from, a.to]).filter(e => e?.seq > from && e.seq <= n).map(e => e.time));
  const beats = events.slice(from, n - 1).filter(e => times.has(e.time) && events[e.seq].time > e.time).map(e => e.seq);
  return [...beats.slice(1 - mostBeats), n];
}

// thinOut leaves out messages until no label covers another, since nobody has chosen those of a variation.
function thinOut(messages, from, n) {
  drawBeat(messages, from, n);
  const parts = [...at("drawing").querySelectorAll(".card, .chip")], slack = 50; // square pixels
  const crowded = parts.filter(a => parts.some(b => a !== b && overlap(boxOf(a), boxOf(b)) > slack));
  const inTheWay = messages.filter(a => crowded.some(part => part.dataset.message === String(a.message.id)));
  const [spare] = ["arrived", "flying", "lost"].flatMap(fate => inTheWay.filter(a => fateAt(a, n) === fate));
  return spare && messages.length > 1 ? thinOut(messages.filter(a => a !== spare), from, n) : messages;
}

// drawPicture shows step i. With animate, it plays what has happened since the step before.
function drawPicture(i, animate) {
  const showsEnd = isVariation() && stepNumber > i && !violationAt(Infinity); // the steps omit the final repetitions
  const step = showsEnd ? {from: events.length, row: events.length} : played.steps[i];
  const {from, row: n, line = 0} = step, printed = played.steps[i - 1]?.line ?? 0;
  if (played.output) showOutput(stepNumber > i ? played.output.length : line, line > printed ? line : 0);
  const all = messagesOf(step), messages = isVariation() ? thinOut(all, from, n) : all;
  const beats = animate && n > from ? beatsOf(messages, from, n) : [n];
  const beat = before => {
    const now = beats.shift();
    drawBeat(messages, from, now, animate ? before : undefined);
    dispatchEvent(new Event("picture"));
    if (beats.length) nextBeat = setTimeout(beat, 2.1 * flightTime, now);
  };
  beat(from);
}

// showOutput shows the first lines of the command's output, and marks the one with a number.
function showOutput(count, number) {
  const printed = played.output.slice(0, count).map(line => make("div", {}, line));
  const box = at("output"), last = printed.at(-1);
  if (count === number) last?.classList.add("current");
  box.replaceChildren(...printed);
  box.scrollTop = printed.find(line => last.offsetTop + last.offsetHeight - line.offsetTop <= box.clientHeight)?.offsetTop ?? 0;
}

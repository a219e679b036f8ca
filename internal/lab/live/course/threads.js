// The picture of threads: a card for each, with its source and its next line, above the shared memory.
// It follows the graph of all schedules; see Schedules in package threads. A turn is the number of a thread.

// followTurns returns the states of a schedule, up to its first turn that is not possible.
function followTurns(turns) {
  const all = played.schedules.states, path = [all[0]];
  for (const turn of turns) {
    const next = path.at(-1).next[turn - 1];
    if (!next) break;
    path.push(all[next]);
  }
  return path;
}

const positionOf = (state, t) => played.schedules.positions[state.threads[t]];

// canFail reports whether some schedule leads from a state to a failure.
function canFail(state) {
  const reached = new Set([state]);
  for (const {next} of reached) for (const n of next) if (n) reached.add(played.schedules.states[n]);
  return [...reached].some(s => s.failure);
}

// withoutParameters keeps the first line of a function from wrapping.
const withoutParameters = excerpt => ({...excerpt, text: excerpt.text.replace(/(?:\(\w+ \*?\w+\) )?(\w+)\(t \*Thread.*?\)/, "$1(…)")});

// arrangeThreads makes the cards, without the details that a picture leaves out.
function arrangeThreads({fields, hide = []}) {
  const isDetail = text => ["t.Observe(", ...hide].some(part => text.includes(part)); // Observe checks an invariant
  const threads = played.listings.map((listing, t) => {
    const button = make("button", {type: "button", "data-turn": t + 1, "aria-label": `Run the next line of thread ${t + 1}`}, "Run");
    button.onclick = () => takeTurn(t + 1);
    const functions = listing.filter(excerpt => !isDetail(excerpt.text.split("\n")[0])).map(withoutParameters);
    return make("div", {class: "card thread"}, make("h2", {}, threadName(t), make("small"), button), make("div", {}, ...functions.map(excerptBlock)));
  });
  for (const line of threads.flatMap(card => [...card.querySelectorAll("[data-line]")])) line.hidden = isDetail(line.textContent);
  const cells = played.schedules.cells.map(cell => {
    const card = make("div", {class: `card cell ${cell.class}`}, make("span", {}, cell.name), make("b"));
    card.hidden = !!fields && !fields.includes(cell.name);
    return card;
  });
  at("drawing").dataset.figure = lesson.picture.figure ?? "";
  at("cards").className = "threads";
  at("cards").style.cssText = "";
  at("cards").replaceChildren(make("div", {}, ...threads), make("div", {}, ...cells));
}

const isCellShown = cell => at("cards").lastChild.children[cell]?.hidden === false;

// markStack marks the innermost line of a stack that a card lists, and its callers. A hidden line stands for the next one.
function markStack(code, stack) {
  const lines = stack.flatMap(call => linesAt(code, call)).map(line => line.hidden ? line.nextSibling : line);
  for (const line of code.querySelectorAll("[data-line]")) {
    line.classList.toggle("current", line === lines.at(-1));
    line.classList.toggle("calling", lines.slice(0, -1).includes(line));
  }
}

// fitLines makes a card show whole lines: from the start of the marked line's function, or else around that line.
function fitLines(code) {
  const height = code.lastChild.lastChild.getBoundingClientRect().height; // of a closing brace, which never wraps
  const room = Math.floor((code.clientHeight + 1) / height), marked = code.querySelector(".current");
  code.style.maxHeight = `${room * height}px`;
  if (!marked) return code.scrollTo(0, 0);
  const rowOf = element => Math.round(element.offsetTop / height);
  const start = rowOf(marked.parentNode), end = rowOf(marked.parentNode.lastChild) + 1;
  const isNearStart = rowOf(marked) < start + room - 1;
  const top = isNearStart ? start : Math.min(rowOf(marked) - Math.floor(room / 2), end - room);
  code.scrollTo(0, Math.max(start, top) * height);
}

const threadName = t => lesson.picture.names?.[t + 1] ?? `thread ${t + 1}`;

// operationText describes what the next operation of thread t does in a state.
function operationText(state, t) {
  const {kind, cell, values: [a, b] = []} = positionOf(state, t), old = state.cells[cell];
  switch (kind) {
    case "LOAD": case "SPIN": return `reads ${old}`;
    case "STORE": return `writes ${a}`;
    case "ADD": return a < 0 ? `subtracts ${-a}` : `adds ${a}`;
    case "CAS": return old === a ? `swaps ${a} for ${b}` : `fails: not ${a}`;
    case "TRYLOCK": return old ? "fails to lock" : "locks";
  }
  return kind.toLowerCase() + "s";
}

function cellText(state, i) {
  const value = state.cells[i], sleepers = state.threads.map((_, t) => t).filter(t => positionOf(state, t).blocked && positionOf(state, t).cell === i);
  const asleep = `${sleepers.length > 1 ? "threads" : "thread"} ${sleepers.map(t => t + 1).join(", ")}`;
  return {
    variable: String(value), mutex: value ? `held by ${value}` : "free", condition: sleepers.length ? asleep : "no sleeper",
  }[played.schedules.cells[i].class];
}

// lastRead describes the value that thread t has loaded last, unless it has spun since.
function lastRead(path, turns, t) {
  const reads = (state, i) => turns[i] === t + 1 && ["LOAD", "SPIN"].includes(positionOf(state, t).kind) && isCellShown(positionOf(state, t).cell);
  const state = path.slice(0, -1).findLast(reads), read = state && positionOf(state, t);
  return read?.kind === "LOAD" ? `read ${state.cells[read.cell]}` : "";
}

// drawThreads shows the state after a schedule. The turns after the first few are new: their operations get arrows.
function drawThreads(turns, few, animate) {
  const path = followTurns(turns), state = path.at(-1), before = path[Math.min(few, path.length - 1)];
  const [threadCards, cellCards] = [...at("cards").children].map(line => [...line.children]);
  const latest = threadCards.map((_, t) => // the index of each thread's last turn that has a visible effect
    path.slice(0, -1).findLastIndex((earlier, i) => turns[i] === t + 1 && isCellShown(positionOf(earlier, t).cell)));
  const haveFinished = threadCards.every((_, t) => !positionOf(state, t).stack?.length && !positionOf(state, t).stopped);

  threadCards.forEach((card, t) => {
    const {stack = [], kind, blocked, stopped} = positionOf(state, t), code = card.lastChild;
    const waiting = kind === "SPIN" ? "spinning" : "blocked";
    card.classList.toggle("stuck", !!blocked);
    const violates = !!state.failure && !!(blocked || stopped || haveFinished);
    const status = blocked ? waiting : violates ? "violation" : stack.length ? lastRead(path, turns, t) : "finished";
    card.classList.toggle("violates", violates);
    card.querySelector("small").textContent = violates ? `⚠ ${status}` : status;
    card.querySelector("button").disabled = !state.next[t];
    markStack(code, stack);
    code.style.maxHeight = "";
  });
  cellCards.forEach((card, i) => {
    const text = cellText(state, i);
    card.lastChild.replaceChildren(text === cellText(before, i) ? text : make("mark", {}, text));
  });

  for (const card of threadCards) fitLines(card.lastChild);
  if (lesson.picture.figure === "table") return drawTable(state, cellCards);

  const above = threadCards.map(card => edgeOf(card, "bottom")), below = cellCards.map(card => edgeOf(card, "top"));
  const arrow = (from, to, classes, title, isNew) => ({from, to, classes, title, fate: "arrived", was: animate && isNew && "unsent", straight: true});
  const held = played.schedules.cells.flatMap((cell, i) => cell.class === "mutex" && state.cells[i] ? [arrow(below[i], above[state.cells[i] - 1], "holds", "")] : []);
  drawArrows([...held, ...threadCards.flatMap((_, t) => {
    const now = positionOf(state, t), isNew = latest[t] >= few;
    if (now.blocked) return [arrow(above[t], below[now.cell], "waits", {LOCK: "waits", SPIN: "spins"}[now.kind] ?? "sleeps", false)];
    const cell = isNew ? positionOf(path[latest[t]], t).cell : -1;
    const isHeld = played.schedules.cells[cell]?.class === "mutex" && state.cells[cell] === t + 1; // it has an arrow already
    return cell < 0 || isHeld ? [] : [arrow(above[t], below[cell], "colour0", operationText(path[latest[t]], t), true)];
  })]);
}

// The scheduler's view. The address holds the schedule, with a digit for each turn.

let schedule = [];

// gameResult returns the verdict on a path of states, once it has ended, and whether it is the best possible.
function gameResult(path) {
  const state = path.at(-1), finished = "All threads have finished correctly.";
  if (state.failure) return {isBest: true, text: `You broke it: ${state.failure}.`};
  if (state.next.some(Boolean)) return {text: `Turn ${path.length}: which thread runs next?`};
  const safeFrom = path.findIndex(s => !canFail(s));
  const advice = `Undo back to turn ${safeFrom}, the last chance, and run another thread.`;
  if (safeFrom > 0) return {text: `${finished} That took ${path.length - 1} turns. ${advice}`};
  return {isBest: true, text: `${finished} No schedule breaks this program: all its ${played.schedules.states.length} states are safe.`};
}

function showScheduler(animate) {
  const path = followTurns(schedule), {isBest, text} = gameResult(path);
  schedule.length = path.length - 1;
  at("goal").replaceChildren(make("b", {}, "You are the scheduler. "), ...prose(lesson.goal ?? ""));
  at("game-state").className = isBest ? "right" : "";
  at("game-state").textContent = text;
  drawThreads(schedule, Math.max(0, schedule.length - 1), animate); // in the room that the words leave
  at("undo").disabled = at("restart").disabled = !schedule.length;
  showLinks();
  keepAddress(schedule.join(""));
}

function setSchedule(turns, animate) {
  schedule = turns;
  showScheduler(animate && mayAnimate());
  if (document.activeElement.disabled || document.activeElement === document.body) at("lesson").focus();
}

function takeTurn(turn) {
  if (followTurns(schedule).at(-1).next[turn - 1]) setSchedule([...schedule, turn], true);
}

// continueThread runs the thread that ran last, or else the first that can run. At the end, it goes on to the next lesson.
function continueThread() {
  const {next} = followTurns(schedule).at(-1);
  if (!next.some(Boolean)) return goToStep(Infinity);
  takeTurn(next[schedule.at(-1) - 1] ? schedule.at(-1) : next.findIndex(Boolean) + 1);
}

const undoTurn = () => setSchedule(schedule.slice(0, -1));
const restartSchedule = () => setSchedule([]);
at("undo").onclick = undoTurn;
at("restart").onclick = restartSchedule;

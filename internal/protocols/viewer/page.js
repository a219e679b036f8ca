// The page: a cursor in the run, what moves it, and what shows it. The window
// receives the event "run" when the run is replaced, and "cursor" when the cursor moves.

const at = id => document.getElementById(id);
let cursor;    // the number of the event that happened last; 0 if there is none
let diagram;   // for the current width
let drawn;     // which rows are in the window
let timer = 0; // while it plays

// show makes a trace the run of the page, with the cursor at event n. If ahead is true, most of
// the view is for what follows that event.
function show(trace, n, ahead = false) {
  pause();
  index(trace);
  at("slider").min = Math.min(1, events.length);
  at("slider").max = events.length;
  at("filter").replaceChildren(...filterControls(() => refilter(cursor)));
  showOutcome();
  mark();
  makePlots();
  dispatchEvent(new Event("run"));
  refilter(n, ahead);
}

function refilter(n, ahead) {
  applyFilter();
  setCursor(n);
  fit(ahead);
}

// move shows the run as it was after event n.
function move(n) {
  setCursor(n);
  markLeaders();
  showRow();
  draw();
  showCauses();
}

// setCursor updates all but the diagram. It reads no sizes, so that the browser lays the page out once.
function setCursor(n) {
  cursor = Math.min(events.length, Math.max(1, Math.floor(n)));
  showVerdict();
  showEvent();
  showLockOrder();
  showPlots();
  showRaft();
  showNodes();
  showMessages();
  at("slider").value = cursor;
  at("slider").setAttribute("aria-valuetext", `row ${cursor} of ${events.length}`);
  dispatchEvent(new Event("cursor"));
}

// away returns the number of the event that is so many rows below the cursor, or above it.
function away(rows) {
  const place = rows > 0 ? shown.count(cursor) + rows : shown.count(cursor - 1) + 1 + rows;
  return shown.events[place - 1]?.seq ?? (rows > 0 ? events.length : 1);
}

// showRow brings the row of the cursor into view, with some rows around it.
function showRow(ahead) {
  const between = shown.last(cursor)?.seq !== cursor; // its event is filtered out
  const view = at("diagram"), top = (shown.count(cursor) - !between) * row, room = view.clientHeight - at("names").offsetHeight;
  const above = Math.min(4 * row, room / 3), below = ahead ? room / 2 : above;
  if (top < view.scrollTop + above) view.scrollTop = top - above;
  if (top + row > view.scrollTop + room - below) view.scrollTop = top + row - room + below;
  at("here").classList.toggle("between", between);
  at("here").style.top = top + "px";
  at("later").style.top = top + row + "px";
}

// draw makes the rows that are in view, and some around them, so that most steps need
// no new ones.
function draw() {
  const view = at("diagram"), some = 8 * row;
  const from = Math.max(0, Math.floor(view.scrollTop / some) - 1) * 8;
  const to = Math.min(shown.events.length, (Math.ceil((view.scrollTop + view.clientHeight) / some) + 1) * 8);
  if (drawn === (drawn = `${from} ${to}`)) return;
  const part = diagram.part(from, to);
  part.style.top = from * row + "px";
  at("window").replaceChildren(part);
  showCauses();
}

// showCauses marks the row of the cursor, and what can have led to its event.
function showCauses() {
  const now = events[cursor - 1];
  at("window").querySelector("[aria-current]")?.removeAttribute("aria-current");
  at("window").querySelector(`li[data-seq="${cursor}"]`)?.setAttribute("aria-current", "true");
  for (const dot of at("window").querySelectorAll(".dot")) dot.classList.toggle("hollow", !causes(events[dot.dataset.seq - 1], now));
}

// fit makes the diagram as wide as there is room.
function fit(ahead) {
  diagram = new Diagram(at("diagram").clientWidth);
  at("names").replaceChildren(diagram.names());
  markLeaders();
  at("run").style.height = shown.events.length * row + "px";
  drawn = "";
  showRow(ahead);
  draw();
}

// play steps until the end, or until an invariant breaks.
function play() {
  if (timer) return pause();
  if (cursor === events.length) move(1);
  document.body.classList.add("playing");
  at("play-label").textContent = "Pause";
  const tick = () => {
    timer = setTimeout(tick, 1000 / at("speed").value);
    move(away(1));
    if (cursor === events.length || events[cursor - 1].kind === "violation") pause();
  };
  timer = setTimeout(tick, 0);
}

function pause() {
  clearTimeout(timer);
  timer = 0;
  document.body.classList.remove("playing");
  at("play-label").textContent = "Play";
}

// go moves the cursor by hand, which ends playing.
const go = n => { pause(); move(n); };
const toViolation = () => { if (violations.events.length) go(violations.events[0].seq); };

const step = rows => () => go(away(rows));
const keys = {
  ArrowRight: step(1), ArrowDown: step(1), j: step(1), PageDown: step(1),
  ArrowLeft: step(-1), ArrowUp: step(-1), k: step(-1), PageUp: step(-1),
  Home: () => go(1), End: () => go(events.length), " ": play, v: toViolation,
};

addEventListener("keydown", event => {
  const pressed = event.key === " " && event.target.closest("button, summary, [role=button], [type=checkbox]"); // it does what it is for
  const typed = event.target.closest("select, textarea, [type=text], [popover]");
  if (!events || !keys[event.key] || pressed || typed || event.ctrlKey || event.altKey || event.metaKey) return;
  event.preventDefault();
  keys[event.key]();
});
at("first").onclick = keys.Home;
at("back").onclick = keys.ArrowLeft;
at("play").onclick = play;
at("forward").onclick = keys.ArrowRight;
at("last").onclick = keys.End;
at("badge").onclick = at("outcome").onclick = toViolation;
at("slider").oninput = () => go(+at("slider").value);
at("window").onclick = event => {
  const item = event.target.closest("li");
  if (item && getSelection().isCollapsed) go(+item.dataset.seq);
};
at("diagram").onscroll = () => requestAnimationFrame(draw);
new ResizeObserver(() => {
  if (!diagram) return;
  if (diagram.width !== at("diagram").clientWidth) return fit();
  showRow();
  draw();
}).observe(at("diagram"));

// On paper is the whole run, as it was at its end. It is a table, since the head of
// one is on every page; a row of it is some events that stay together.
let onScreen;
addEventListener("beforeprint", () => {
  if (!events) return;
  const width = 760, together = 4, parts = [];
  onScreen = cursor;
  move(events.length);
  diagram = new Diagram(width);
  for (let from = 0; from < shown.events.length; from += together) {
    parts.push(make("tr", {}, make("td", {}, diagram.part(from, Math.min(shown.events.length, from + together)))));
  }
  at("window").replaceChildren(make("table", {}, make("thead", {}, make("tr", {}, make("th", {}, diagram.names()))), make("tbody", {}, ...parts)));
});
addEventListener("afterprint", () => {
  if (!events) return;
  fit();
  move(onScreen);
});

// marks are the faults and violations along the slider.
function mark() {
  const marks = new Map(), losses = events.filter(e => e.kind === "lose").length;
  for (const e of events) {
    const x = Math.round((e.seq - 1) / Math.max(1, events.length - 1) * 500) * 2;
    if (e.kind === "lose" && losses > 10) continue; // they would hide the crashes and cuts that cause them
    if (violations.events.includes(e)) marks.set(x, e.kind);
    else if (faults.includes(e.kind) && !marks.has(x)) marks.set(x, "fault");
  }
  at("marks").replaceChildren(...[...marks].map(([x, sort]) => make("svg:path", {class: sort, d: `M${x} 0v6`})));
}

// The fragment of the address is the number of an event.
const linked = () => +location.hash.slice(1) || 1;
if (at("trace")) {
  show(parseLines(at("trace").textContent), linked());
  addEventListener("hashchange", () => go(linked()));
}

// The menus of a node, a link and a message. An item is [label, explanation, click], where
// click has the fields of the type of that name in click.go.

const delays = ["2ms", "10ms", "50ms"];
const results = {
  crash: "crashed", restart: "restarted", pause: "paused", resume: "resumed", cut: "is cut off", heal: "is reconnected",
  lose: "is dropped", delay: "is delayed", deliver: "is sent normally",
};

// offers reports whether the topic's failure model has a kind of fault.
const offers = verb => current.model.faults.includes(verb);

// available keeps the items that end a fault, or inject one that the failure model has.
const available = items => items.filter(([, , click]) => ["restart", "resume", "heal", "deliver"].includes(click.do) || offers(click.do));

// clickable reports whether nodes or links can have a menu: a typed script may have faults to end.
const clickable = (...verbs) => verbs.some(verb => offers(verb) || current.faults.some(f => f.text.startsWith(verb + " ")));
const nodesClickable = () => clickable("crash", "pause", "cut");
const linksClickable = () => clickable("cut") || current.faults.some(f => f.links);

// pastRow is the last row that a click keeps. A verdict is not part of the past.
const pastRow = () => cursor - violations.events.some(e => e.seq === cursor);

// later returns the faults that a click at row n discards.
const later = n => current.faults.filter(f => !f.row || f.row > n);

// activeCuts returns the cuts and clogs in force at the cursor that affect a link, in one direction.
function activeCuts(from, to) {
  return current.faults.filter(f => f.row && f.row <= cursor && !(f.until <= events[cursor - 1].time) &&
    f.links?.some(link => link[0] === from && link[1] === to));
}

const healItem = f => ["Heal", f.text, {do: "heal", target: current.faults.indexOf(f)}];
const cutsBetween = (a, b) => [...activeCuts(a, b), ...activeCuts(b, a)];

function nodeMenu(node) {
  const how = standing(node, cursor), items = [], others = header.nodes.filter(other => joined(node, other));
  if (how === "down") items.push(["Restart", "It recovers from its log.", {do: "restart", target: node}]);
  if (how === "paused") items.push(["Resume", "It handles what arrived in the meantime.", {do: "resume", target: node}]);
  if (how !== "down") items.push(["Crash", "It loses everything but its log.", {do: "crash", target: node}]);
  if (how === "up") items.push(["Pause", "It stops without noticing.", {do: "pause", target: node}]);
  if (others.some(other => !cutsBetween(node, other).length)) items.push(["Disconnect", "Cut all of its links.", {do: "cut", target: `${node}<->*`}]);
  items.push(...[...new Set(others.flatMap(other => cutsBetween(node, other)))].map(healItem));
  return {title: `Node ${node}`, row: pastRow(), items};
}

function linkMenu(a, b) {
  const open = [[a, b], [b, a]].filter(link => canSend(...link) && !activeCuts(...link).length);
  const items = [...new Set(cutsBetween(a, b))].map(healItem);
  if (open.length === 2) items.push(["Cut both ways", "Messages sent from now on are lost.", {do: "cut", target: `${a}<->${b}`}]);
  items.push(...open.map(([from, to]) => [`Cut only ${from} → ${to}`, "", {do: "cut", target: `${from}->${to}`}]));
  return {title: `Link between ${a} and ${b}`, row: pastRow(), items};
}

function messageMenu(id) {
  const {message, from} = arrows.find(a => a.message.id === id);
  const altered = current.faults.some(f => f.row === from.seq && /^(lose|delay|repeat) /.test(f.text));
  if (current.model.threads) return threadMenu(message, from.seq, altered);
  return {title: `${message.kind} from ${message.from} to ${message.to}`, row: from.seq, items: [
    ...altered ? [["Deliver normally", "Remove its fault.", {do: "deliver", target: id}]] : [],
    ["Drop", "It never arrives.", {do: "lose", target: id}],
    ...delays.map(by => [`Delay by ${by.replace("ms", " ms")}`, "", {do: "delay", target: id, by}]),
  ]};
}

// threadMenu is messageMenu for an operation on shared memory, or for its result.
function threadMenu(message, row, altered) {
  const isResult = message.from === "memory", target = message.id;
  const when = isResult ? "after this operation" : `before its ${message.kind}`;
  return {title: `Thread ${isResult ? message.to : message.from}`, row, outcomes: {delay: "is preempted", deliver: "is not preempted"}, items: [
    ...altered ? [["Do not preempt", "Remove this preemption.", {do: "deliver", target}]] : [],
    ...delays.map(by => [`Preempt for ${by.replace("ms", " ms")}`, `Other threads run ${when}.`, {do: "delay", target, by}]),
  ]};
}

// openMenu shows a menu beside a point of the window. anchor is highlighted meanwhile.
function openMenu({title, row, items, outcomes = results}, anchor, x, y) {
  const menu = at("menu"), discarded = later(row);
  items = available(items);
  if (!items.length) return;
  pause();
  menu.replaceChildren(
    make("p", {id: "menu-title"}, make("b", {}, title), make("br"), make("small", {}, `The run continues from row ${row}.`)),
    ...items.map(([label, explanation, click]) => {
      const button = make("button", {type: "button", "data-do": click.do}, label, make("small", {}, explanation));
      button.onpointerenter = button.onfocus = () => getRun({...identity(), ...click, row});
      button.onclick = () => {
        menu.hidePopover();
        act({...click, row}, `${title} ${outcomes[click.do]}.`);
      };
      return button;
    }),
    ...discarded.length ? [make("p", {class: "warning"}, `This discards ${laterText(discarded)}.`)] : []);
  unchoose();
  anchor.classList.add("chosen");
  if (!menu.matches(":popover-open")) menu.showPopover();
  menu.style.left = Math.max(8, Math.min(x + 8, document.documentElement.clientWidth - menu.offsetWidth - 8)) + "px";
  menu.style.top = Math.max(8, Math.min(y + 8, innerHeight - menu.offsetHeight - 8)) + "px";
  menu.querySelector("button").focus({preventScroll: true});
}

const unchoose = () => document.querySelector(".chosen")?.classList.remove("chosen");
const laterText = all => all.length === 1 ? `the later fault “${all[0].text}”` : `${all.length} later faults`;

// choose opens the menu of what an event is about, if it has one.
function choose(event) {
  const anchor = event.target.closest("[data-node], [data-message], [data-link]");
  if (!anchor || !current) return;
  const box = anchor.getBoundingClientRect(), {node, message, link} = anchor.dataset;
  const [x, y] = event.detail ? [event.clientX, event.clientY] : [box.x + box.width / 2, box.y + box.height / 2];
  if (anchor.matches("path")) { // a point on a node's line is also a point in time
    go(shown.events[Math.floor((y - at("run").getBoundingClientRect().top) / row)]?.seq ?? cursor);
  }
  openMenu(node ? nodeMenu(node) : message ? messageMenu(+message) : linkMenu(...JSON.parse(link)), anchor, x, y);
}

// Capturing sees the target before a handler of the viewer replaces it.
addEventListener("click", event => { if (!event.target.closest("article") || getSelection().isCollapsed) choose(event); }, true);
addEventListener("keydown", event => {
  if (!["Enter", " "].includes(event.key) || !event.target.matches("[role=button]")) return;
  event.preventDefault();
  choose(event);
});
at("menu").onbeforetoggle = event => { if (event.newState === "closed") unchoose(); };
at("menu").onkeydown = event => {
  const buttons = [...at("menu").querySelectorAll("button")], by = {ArrowDown: 1, ArrowUp: -1}[event.key];
  if (!by) return;
  event.preventDefault();
  buttons.at((buttons.indexOf(event.target) + by) % buttons.length).focus();
};

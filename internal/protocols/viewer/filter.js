// The filter: which nodes and events have a place in the diagram.

const hidden = {nodes: new Set(), kinds: new Set(), events: new Set()};
const optional = new Map([["timer", "timers"], ["persist", "log syncs"]]); // kinds of events that can be hidden
let shown;      // the History of the events that pass
let shownNodes;
let showIdle = false; // heartbeats and idle retries

// passes keeps what happens to the network as a whole, and the verdict.
function passes(e) {
  const node = e.node ?? e.message?.from;
  return (showIdle || !e.idle) && !hidden.nodes.has(node) && !hidden.kinds.has(e.message?.kind) && !hidden.events.has(e.kind);
}

function applyFilter() {
  shown = new History();
  shown.events = events.filter(passes);
  shownNodes = header.nodes.filter(node => !hidden.nodes.has(node));
}

// idleControl returns the checkbox for idle events with their count, if the run has any.
function idleControl(changed) {
  const count = events.filter(e => e.idle).length, box = make("input", {type: "checkbox", id: "show-idle"}), note = make("small", {id: "idle-count"});
  const update = () => { note.textContent = `${count} of ${events.length} events${showIdle ? "" : " hidden"}`; };
  box.checked = showIdle;
  box.onchange = () => {
    showIdle = box.checked;
    update();
    changed();
  };
  update();
  return count ? [make("p", {id: "idle"}, make("label", {}, box, "Show heartbeats and idle retries"), note)] : [];
}

// filterControls returns a group of checkboxes for each part of the filter. changed is called after a click.
function filterControls(changed) {
  const group = (title, set, keys, name, classes) => keys.length ? [make("div", {role: "group", "aria-label": title}, make("small", {}, title),
    ...keys.map(key => {
      const box = make("input", {type: "checkbox", value: key});
      box.checked = !set.has(key);
      box.onchange = () => {
        if (box.checked) set.delete(key); else set.add(key);
        changed();
      };
      return make("label", {class: classes(key)}, box, name(key));
    }))] : [];
  const present = [...optional.keys()].filter(kind => events.some(e => e.kind === kind));
  return [
    ...idleControl(changed),
    ...group("Show nodes", hidden.nodes, header.nodes, node => conduct(node) ? `${node}* faulty` : node, conduct),
    ...group("Messages", hidden.kinds, kinds, kind => kind, look),
    ...group("Other", hidden.events, present, kind => optional.get(kind), () => ""),
  ];
}

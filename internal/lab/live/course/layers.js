// A stack of layers in each card, and below them the packet with its nested headers.

// layerFields has, from the top down, the field of a node's state that each layer adds.
const layerFields = {application: "data", transport: "ports", network: "IP", link: "MAC"};

// nestedPacket wraps the data in the headers that a state has. describe returns the content of one field.
function nestedPacket(state, describe) {
  const wrap = (inner, [layer, field]) =>
    make("div", {class: `envelope ${layer}`}, make("span", {}, ...describe(field)), inner);
  return Object.entries(layerFields).filter(([, field]) => state[field]).reduce(wrap, "");
}

// packetAt returns the last event that has moved the packet, unless the packet has been lost since.
function packetAt(n) {
  const moved = events.slice(0, n).findLast(e => e.state?.layer);
  const isSent = moved && events[moved.seq]?.kind === "send";
  const loses = e => isSent ? e.kind === "lose" : e.kind === "crash" && e.node === moved.node;
  return moved && !events.slice(moved.seq, n).some(loses) ? moved : undefined;
}

function layerStack(node, from, n) {
  const isRouter = played.summary.links.filter(([end]) => end === node).length > 1;
  return Object.keys(layerFields).slice(isRouter ? 2 : 0).map(layer => {
    const passed = states.get(node).events.findLast(e => e.seq <= n && e.state.layer === layer);
    return make("div", {class: `layer ${layer} ${passed && passed === packetAt(n) ? "now" : ""}`},
      make("b", {}, layer), nestedPacket(passed?.state ?? {}, field => [field]));
  });
}

function drawLayers(messages, from, n) {
  const canvas = new Canvas(), {em, area} = canvas, y = canvas.cards[0].bottom + 1.6 * em;
  const route = (...nodes) => {
    const [a, b] = nodes.map(node => centerOf(boxOf(cards.get(node))).x), inset = Math.sign(b - a) * em;
    return [{x: a + inset, y: y - 1.5 * em}, {x: a + inset, y}, {x: b - inset, y}, {x: b - inset, y: y - 1.5 * em}];
  };
  const isIdle = link => !messages.some(({message: m}) => link.includes(m.from) && link.includes(m.to));
  for (const link of played.summary.links.filter(isIdle)) canvas.line("wire", ...route(...link));
  for (const a of messages) {
    const points = route(a.message.from, a.message.to);
    canvas.message(a, n, {x: (points[1].x + points[2].x) / 2, y}, points);
  }
  const state = packetAt(n)?.state ?? {}, before = packetAt(from)?.state ?? {};
  const describe = field => [make("b", {}, field), make(state[field] === before[field] ? "span" : "mark", {}, state[field])];
  canvas.label("packet", {x: area.right / 2, y: (y + em + area.bottom) / 2}, nestedPacket(state, describe));
}

// The picture of the nodes and their links, as they are at the cursor.

const pictureWidth = 250;

const canSend = (from, to) => from !== to && (current.links?.some(link => link[0] === from && link[1] === to) ?? true);
const joined = (a, b) => canSend(a, b) || canSend(b, a);

// pairs returns the nodes to join. Of many nodes that are all connected, these are only the ones
// that exchange messages or are cut.
function pairs() {
  const nodes = header.nodes, all = nodes.flatMap((a, i) => nodes.slice(i + 1).map(b => [a, b]));
  if (current.links || nodes.length < 10) return all.filter(pair => joined(...pair));
  const used = new Set([...arrows.map(a => [a.message.from, a.message.to]), ...current.faults.flatMap(f => f.links ?? [])]
    .map(pair => JSON.stringify(pair.toSorted((a, b) => lanes.get(a) - lanes.get(b)))));
  return all.filter(pair => used.has(JSON.stringify(pair)));
}

// ellipse is a layout: the height of the picture, and the place of each node.
function ellipse() {
  const count = header.nodes.length, height = count < 3 ? 40 : count < 5 ? 130 : 170;
  return {height, place(node) {
    const angle = 2 * Math.PI * lanes.get(node) / count + (count === 2 ? Math.PI / 2 : 0);
    const down = count === 3 ? (lanes.get(node) ? 1 : -1) : -Math.cos(angle);
    return {x: pictureWidth / 2 - 92 * Math.sin(angle), y: height / 2 + (height / 2 - 16) * down};
  }};
}

// tree is a layout in rows by the distance from the last node, or undefined if the network has
// a cycle or is too wide.
function tree(wires) {
  const nodes = header.nodes, levels = [[nodes.at(-1)]], step = 50;
  if (!current.links || nodes.length < 3 || wires.length !== nodes.length - 1) return;
  while (levels.flat().length < nodes.length) {
    const next = levels[0].flatMap(parent => nodes.filter(node => joined(parent, node) && !levels.flat().includes(node)));
    if (!next.length || next.length > 5) return;
    levels.unshift(next);
  }
  return {height: step * (levels.length - 1) + 32, place(node) {
    const depth = levels.findIndex(level => level.includes(node)), level = levels[depth];
    return {x: pictureWidth * (level.indexOf(node) + 0.5) / level.length, y: 16 + step * depth};
  }};
}

function drawNetwork() {
  const nodes = header.nodes, wires = pairs(), {height, place} = tree(wires) ?? ellipse();
  const button = clicks => clicks ? {role: "button", tabindex: 0} : {role: "img"};
  const links = wires.map(([a, b]) => {
    const p = place(a), q = place(b), d = `M${p.x} ${p.y}L${q.x} ${q.y}`;
    const between = (to, from, part) => [to.x + part * (from.x - to.x), to.y + part * (from.y - to.y)];
    // A cross stands before the node that no longer receives. A link with one direction has an arrowhead.
    const before = (to, from) => cross(...between(to, from, 0.4));
    const head = (to, from) => make("svg:path", {class: "head", d: "M-7 -4L0 0l-7 4",
      transform: `translate(${between(to, from, 0.3)}) rotate(${Math.atan2(to.y - from.y, to.x - from.x) * 180 / Math.PI})`});
    return make("svg:g", {...button(linksClickable()), "data-link": JSON.stringify([a, b])}, make("svg:path", {class: "target", d}), make("svg:path", {class: "wire", d}),
      ...!canSend(b, a) ? [head(q, p)] : !canSend(a, b) ? [head(p, q)] : [], before(q, p), before(p, q));
  });
  const boxes = nodes.map(node => {
    const {x, y} = place(node), half = Math.max(16, 4.5 * node.length + 8);
    return make("svg:g", {...button(nodesClickable()), "data-node": node},
      make("svg:rect", {x: x - half, y: y - 13, width: 2 * half, height: 26, rx: 13}), make("svg:text", {x, y}, node));
  });
  const layout = JSON.stringify([nodes, wires, current.links, nodesClickable(), linksClickable()]);
  at("network").hidden = Boolean(current.model.threads);
  if (at("network").dataset.layout === layout) return; // the focus stays where it is
  at("network").dataset.layout = layout;
  at("network").replaceChildren(make("svg:svg", {viewBox: `0 0 ${pictureWidth} ${height}`, role: "group", "aria-label": "Nodes and links"}, ...links, ...boxes));
}

function showNetwork() {
  for (const g of at("network").querySelectorAll("[data-node]")) {
    const how = standing(g.dataset.node, cursor);
    g.setAttribute("class", `${how} ${conduct(g.dataset.node)}`.trim());
    g.ariaLabel = `Node ${g.dataset.node}, ${g.getAttribute("class")}`;
  }
  for (const g of at("network").querySelectorAll("[data-link]")) {
    const [a, b] = JSON.parse(g.dataset.link), cut = [activeCuts(a, b).length > 0, activeCuts(b, a).length > 0];
    g.setAttribute("class", cut.includes(true) ? "cut" : "");
    g.ariaLabel = `Link between ${a} and ${b}${cut.includes(true) ? ", cut" : ""}`;
    g.querySelectorAll(".cross").forEach((mark, i) => mark.toggleAttribute("hidden", !cut[i]));
  }
}

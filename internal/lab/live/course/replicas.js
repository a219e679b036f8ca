// Raft: the client above a row for each node, with its election timer and its log. Messages pass on the right.

const mostEntries = 8; // earlier ones are left out
const mostWrites = 4;  // likewise

function raftRow(node, from, n) {
  const {role, term, ...entries} = replica(node, n);
  const {row, timeout, maxTimeout, heldSince, commands = []} = played.replicas[node].findLast(details => details.row <= n) ?? {};
  const longest = Math.max(mostEntries, ...header.nodes.map(other => replica(other, n).log.length));
  const cells = [...Array(longest).keys()].slice(-mostEntries).map(i => {
    const cell = logCell(entries, i);
    cell.dataset.index = i + 1;
    const command = commands[i] ?? "?"; // the node has crashed in the step that added the entry
    cell.firstChild?.replaceWith(make("small", {}, `term ${entries.log[i]}`), command.replaceAll("set ", "") || "–");
    return cell;
  });
  const timer = make("p", {class: "timer"});
  if (timeout && role !== "down") {
    const left = Math.max(0, Math.round((events[row - 1].time + timeout - events[n - 1].time) / 1e6));
    timer.append(`timeout in ${left} ms`);
    timer.style.setProperty("--left", `${100 * left * 1e6 / maxTimeout}%`);
  } else if (heldSince && role !== "down") {
    timer.append(make("mark", {}, `entries stuck ${((events[n - 1].time - heldSince) / 1e9).toFixed(1)} s`));
  }
  const title = role === "leader" ? make("b", {"data-role": role}, " leader") : role;
  return [make("p", {class: "field"}, title, `, term ${term}`), timer,
    make("table", {class: "entries"}, make("tr", {}, ...cells))];
}

// drawClient shows the writes that the nodes have reported, and an arrow for the latest request or reply of the step.
function drawClient(canvas, from, n) {
  const reports = events.slice(0, n).filter(e => e.kind === "notify" && e.text.startsWith("set "));
  const writes = new Map(reports.map(e => e.text.replace("received", "no reply").split(": ")));
  const client = at("overlay").appendChild(make("div", {class: "card client"}, make("h2", {}, "client"),
    ...[...writes].slice(-mostWrites).map(([write, reply]) => make("p", {}, make("b", {}, write), " ", reply))));
  const latest = reports.at(-1);
  if (!(latest?.seq > from)) return;
  const [a, b] = [client, cards.get(latest.node)].map(boxOf).map(box => ({x: box.left - 2, y: centerOf(box).y}));
  const route = [a, {...a, x: canvas.em / 3}, {...b, x: canvas.em / 3}, b];
  canvas.arrow("request", "arrived", ...latest.text.endsWith("received") ? route : route.reverse());
}

function drawRaft(messages, from, n) {
  const canvas = new Canvas(), {em, area} = canvas, x = canvas.cards[0].right + 0.4 * em;
  const boxes = new Map([...cards].map(([node, card]) => [node, boxOf(card)]));
  drawClient(canvas, from, n);
  const rows = lesson.picture.layout, isCut = (a, b) => cutsAt(n).some(link => link.includes(a) && link.includes(b));
  const top = boxes.get(rows[0]).top - 0.6 * em;
  cards.get(rows[0]).firstChild.querySelectorAll("td").forEach((cell, i) =>
    canvas.label("index", {...centerOf(boxOf(cell)), y: top}, i ? "" : "index ", cell.dataset.index));
  rows.slice(1).forEach((node, i) => {
    const y = (boxes.get(rows[i]).bottom + boxes.get(node).top) / 2;
    if (isCut(rows[i], node)) canvas.line("severed wall", {x: 0, y}, {x: area.right, y});
  });

  // Each row has the latest request to its node, or the latest reply from it.
  const isReply = a => a.message.kind.endsWith("_REPLY");
  for (const [node, a] of new Map(messages.map(a => [isReply(a) ? a.message.from : a.message.to, a]))) {
    const caller = isReply(a) ? a.message.to : a.message.from, turn = area.right - (1 + lanes.get(caller)) * em / 4;
    const start = boxes.get(caller).top + 0.3 * em, {y} = centerOf(boxes.get(node));
    const route = [{x, y: start}, {x: turn, y: start}, {x: turn, y}, {x, y}];
    canvas.message(a, n, {x: (x + area.right) / 2, y}, isReply(a) ? route.reverse() : route);
  }
}

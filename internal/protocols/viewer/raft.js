// The view of a Raft cluster: each node's role and term, and a grid of the logs. It reads the fields
// state, term and commit of a state, and the term of each log entry from index 1 on.

const logTerms = state => state?.["log terms"] ?? state?.terms;
const usesRaft = () => header.title.startsWith("raft/") && header.nodes.every(node => Array.isArray(logTerms(states.get(node)?.events[0].state)));

// replica describes a node after event n. replaced has the former term of each overwritten entry.
function replica(node, n) {
  const changes = states.get(node), replaced = new Map();
  let state = {}, log = [];
  for ({state} of changes.events.slice(0, changes.count(n))) {
    const next = logTerms(state);
    log.forEach((term, i) => { if (term && next[i] && next[i] !== term) replaced.set(i, term); });
    log = next;
  }
  const role = standing(node, n) === "down" ? "down" : state.state?.toLowerCase() ?? "";
  return {node, role, term: state.term ?? 0, commit: state.commit, log, replaced};
}

// replicas describes all nodes at the cursor. A leader is stale once a later term has had a leader.
function replicas() {
  const all = header.nodes.map(node => replica(node, cursor)), newest = Math.max(...all.map(r => r.log.at(-1) ?? 0));
  for (const r of all) if (r.role === "leader" && r.term < newest) r.role = "stale leader";
  return all;
}

function logCell({log, commit, replaced}, i) {
  if (i >= log.length) return make("td");
  const status = i < commit ? "committed" : "uncommitted", old = replaced.get(i);
  const title = `entry ${i + 1}: ${log[i] ? `term ${log[i]}` : "in a snapshot"}, ${status}${old ? `, overwrote an entry of term ${old}` : ""}`;
  return make("td", {class: `entry term${log[i] % 5} ${status}`, title, "aria-label": title}, log[i] || "·", ...old ? [make("del", {}, old)] : []);
}

// logChanges returns the numbers of the events that change a role, a term or the entries of a log.
function logChanges() {
  const key = e => String([e?.state.state, e?.state.term, logTerms(e?.state)]);
  return events.filter(e => e.kind === "crash" || e.state && key(e) !== key(states.last(e.node, e.seq - 1))).map(e => e.seq);
}

function showRaft() {
  at("raft").hidden = !usesRaft();
  if (at("raft").hidden) return;
  const changes = logChanges();
  for (const [id, n] of [["raft-back", changes.findLast(n => n < cursor)], ["raft-next", changes.find(n => n > cursor)]]) {
    at(id).disabled = !n;
    at(id).onclick = () => go(n);
  }
  const longest = events.reduce((most, e) => Math.max(most, logTerms(e.state)?.length ?? 0), 0), indexes = [...Array(longest).keys()];
  const column = text => make("th", {scope: "col"}, text);
  at("raft-logs").replaceChildren(
    make("thead", {}, make("tr", {}, column("index"), ...indexes.map(i => column(i + 1)))),
    make("tbody", {}, ...replicas().map(r => make("tr", {"data-replica": r.node, class: r.role},
      make("th", {scope: "row"}, make("b", {"data-role": r.role}, r.node), make("span", {}, r.role, make("small", {}, r.term ? `term ${r.term}` : ""))),
      ...indexes.map(i => logCell(r, i))))));
}

// markLeaders marks the names above the diagram.
function markLeaders() {
  if (!usesRaft()) return;
  const all = replicas();
  for (const name of at("names").querySelectorAll("[data-node]")) {
    const {node, role, term} = all[lanes.get(name.dataset.node)];
    name.firstChild.dataset.role = role;
    name.title = role ? `${node}: ${role}, term ${term}` : node;
  }
}

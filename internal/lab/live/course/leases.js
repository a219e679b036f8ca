// The clock of a picture with leases, and what is left of each node's lease.

const longestLease = 100e6; // nanoseconds
const wholeMilliseconds = time => `${Math.ceil(time / 1e6)} ms`;

// leaseLine shows a node's lease after event n. That of a crashed node runs on, since the others must wait for its end.
function leaseLine(node, n) {
  const until = played.leases?.[node]?.findLast(lease => lease.row <= n)?.until ?? 0;
  const left = Math.max(0, until - events[n - 1].time);
  const line = make("p", {class: "timer lease"}, left ? `lease until ${wholeMilliseconds(until)}` : "no lease");
  line.style.setProperty("--left", `${100 * left / longestLease}%`);
  return line;
}

function drawClock(n) {
  at("overlay").append(make("div", {class: "card clock"}, wholeMilliseconds(events[n - 1].time)));
}

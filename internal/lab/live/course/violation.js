// Which nodes of a picture take part in the violation that ends its run.

// lastInput returns the event with which the last step of a node begins. Invariants are checked after that step.
const lastInput = () => events.findLast(e => ["start", "command", "receive", "timer"].includes(e.kind));

// violationAt returns the run's violation if the picture after event n shows the state that has it.
const violationAt = n => violations.events.find(e => e.kind === "violation" && n >= lastInput().seq);

// violators returns the nodes that the verdict names, or else the one that has taken the last step.
const violators = () => played.verdict.nodes ?? [lastInput().node];

// warningOf returns the label of a node that is drawn in red after event n, or "". A holder or a leader is in
// conflict as soon as its rival only awaits one event: a message that is in flight, or a timer.
function warningOf(node, n, isAccented) {
  if (!violationAt(Infinity) || !violators().includes(node)) return "";
  if (violationAt(n)) return "violation";
  const last = lastInput(), cause = arrows.find(a => a.to === last)?.from ?? states.last(last.node, last.seq - 1);
  return isAccented && played.verdict.kind === "conflict" && n >= cause?.seq ? "conflict" : "";
}

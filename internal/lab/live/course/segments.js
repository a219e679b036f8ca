// The message of a stream and its segments, in the cards of the sender and the receiver.

// segmentOf returns [[sequence number, data]] for an event whose message has data, and otherwise [].
function segmentOf(e) {
  const match = e.message && /seq (\d+) ack \d+ data "(.*)"/.exec(briefBody(e));
  return match ? [[match[1], match[2]]] : [];
}

function segmentRows(node, from, n) {
  const crashed = events.findLast(e => e.node === node && e.kind === "crash" && e.seq <= n)?.seq ?? 0;
  const until = row => events.slice(crashed, row).filter(e => e.node === node);
  const textAt = row => until(row).map(e => extract('(?:write|delivers) "(.*)"', words(e).join(""))).join("");
  const isSender = node === arrows[0]?.message.from, text = textAt(n), old = textAt(from);
  const message = make("p", {class: "stream"}, isSender ? "program writes " : "program reads ",
    make("code", {}, old, text === old ? "" : make("mark", {}, text.slice(old.length))));

  // The sender's row looks ahead, to show the whole division as soon as the first segment is sent.
  const all = new Map(events.flatMap(segmentOf)), isKnown = seq => isSender || now.has(seq);
  const [before, now] = [from, n].map(row => new Map(until(row).flatMap(segmentOf)));
  const row = make("div", {class: "segments"}, ...[...all].map(([seq, data]) =>
    make("p", {class: before.has(seq) ? "present" : now.has(seq) ? "present new" : ""},
      make("code", {}, isKnown(seq) ? data : ""), make("small", {}, isKnown(seq) ? seq : ""))));
  return isSender ? [message, row] : [row, message];
}

"use strict";
// The run, and what was so after any of its events. Events are numbered from 1.

const faults = ["lose", "crash", "pause", "resume", "cut", "heal"];

// History is the events of one sort, in order.
class History {
  events = [];

  // count returns how many there were after event n.
  count(n) {
    let low = 0, high = this.events.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.events[middle].seq <= n) low = middle + 1; else high = middle;
    }
    return low;
  }

  // last returns the last of them after event n, or undefined.
  last(n) { return this.events[this.count(n) - 1]; }
}

// Histories has one for each key.
class Histories extends Map {
  add(key, event) {
    if (!this.has(key)) this.set(key, new History());
    this.get(key).events.push(event);
  }
  last(key, n) { return this.get(key)?.last(n); }
}

let header, events;
let lanes;      // the number of each node
let states;     // by node: the events after which its state was another
let lives;      // by node: those after which it was up, down or paused
let sent;       // by kind of message
let kinds;      // of messages
let violations; // of safety, or of liveness at the end
let arrows;     // {message, from, to}: from its sending to what became of it
let usesLocks;  // whether the threads' shared memory has a lock order

const parseLines = text => text.trim().split("\n").map(line => JSON.parse(line));
const lockEdges = state => state?.["lock order"] ?? state?.lockOrder;
const hasLockOrder = state => Array.isArray(lockEdges(state));

// index makes a trace, which is a header and events, the run.
function index(trace) {
  [header, ...events] = trace;
  lanes = new Map(header.nodes.map((name, lane) => [name, lane]));
  [states, lives, sent, violations, arrows] = [new Histories(), new Histories(), new Histories(), new History(), []];
  const open = new Map(); // messages on their way, by ID
  for (const e of events) {
    if (e.state !== undefined) states.add(e.node, e);
    if (["start", "crash", "pause", "resume"].includes(e.kind)) lives.add(e.node, e);
    if (e.kind === "violation" || e.kind === "blocked" && e.seq === events.length) violations.events.push(e);
    if (e.kind === "send") {
      sent.add(e.message.kind, e);
      open.set(e.message.id, {message: e.message, from: e});
    }
    if (e.kind === "receive" || e.kind === "lose") {
      const arrow = open.get(e.message.id);
      if (arrow?.to) arrows.push({...arrow, to: e}); // it came twice
      else if (arrow) arrow.to = e, arrows.push(arrow);
    }
  }
  for (const arrow of open.values()) if (!arrow.to) arrows.push(arrow);
  kinds = [...sent.keys()];
  usesLocks = events.some(e => e.node === "memory" && hasLockOrder(e.state));
}

// standing returns what a node does after event n: "up", "down" or "paused".
function standing(node, n) {
  return {crash: "down", pause: "paused"}[lives.last(node, n)?.kind] ?? "up";
}

// conduct returns "faulty" for a node that does not follow the protocol, and otherwise "".
const conduct = node => header.faulty?.includes(node) ? "faulty" : "";

// causes reports whether event a can have caused event b, or is b: vector clocks
// tell. Cuts and violations have none; there the order of the run counts.
function causes(a, b) {
  if (!a.vector || !b.vector) return a.seq <= b.seq;
  const lane = lanes.get(a.node);
  return a.vector[lane] <= (b.vector[lane] ?? 0);
}

// words says what has happened, as Event.String in Go: before, what matters, after.
function words(e) {
  const m = e.message, text = e.text ?? "";
  switch (e.kind) {
    case "start": return ["starts", "", ""];
    case "command": return ["command: ", text, ""];
    case "send": return ["sends ", m.kind, ` to ${m.to}`];
    case "receive": return ["receives ", m.kind, ` from ${m.from}`];
    case "lose": return ["", m.kind, ` from ${m.from} to ${m.to} is lost`];
    case "timer": return ["timer: ", text, ""];
    case "persist": return [text ? "syncs its log: " : "syncs its log", text, ""];
    case "notify": return ["reports: ", text, ""];
    case "crash": return ["", "crashes", text && ` after logging ${text}`];
    case "pause": return ["", "pauses", ""];
    case "resume": return ["", "resumes", ""];
    case "violation": return ["violated: ", text, ""];
    case "cut": return ["", text, ""];
    case "heal": return ["healed: ", text, ""];
  }
  return [`${e.kind}: `, text, ""];
}

// duration writes nanoseconds for people.
function duration(ns) {
  const [unit, name] = ns < 1e6 ? [1e3, "µs"] : ns < 1e11 ? [1e6, "ms"] : [1e9, "s"];
  return ns ? `${+(ns / unit).toFixed(3)} ${name}` : "0";
}

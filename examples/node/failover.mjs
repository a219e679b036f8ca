// A worker, a fenced lock and a watch that survive a failover. It uses only the standard library.
// Usage: node failover.mjs work|add|watch HOST:PORT...
import { randomUUID } from "node:crypto";
import http from "node:http";
import { hostname } from "node:os";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

// Times are in ms. A call to a silent node must time out and be repeated elsewhere before a lease ends.
const LEASE = 1000 * (process.env.LEASE_SECONDS ?? 15); // how soon others take over after a crash of this process
const TIMEOUT = Math.min(LEASE / 5, 5000); // for one try of a call, in addition to its wait
const WAIT = TIMEOUT; // for a lock or a job; a lease whose reply is lost can run for all of this time
const WATCH_TIMEOUT = 15_000; // longer than the 5 seconds between the messages of an idle watch
const RETRY_FOR = 40_000; // with WAIT and TIMEOUT, less than the 60 seconds for which a request ID is kept
const MAX_ATTEMPTS = 5;
const TRANSIENT = new Set(["unavailable", "resource_exhausted", "deadline_exceeded", "canceled", "internal", "unknown"]);

// A Failure is an error that the database has returned. Any other error of a call is one of the network.
class Failure extends Error {
  constructor({ code, message, details }) {
    super(message);
    this.code = code;
    this.reason = details?.[0]?.debug?.reason;
  }
}

function transient(error) {
  if (!(error instanceof Failure)) return true;
  return TRANSIENT.has(error.code) && error.reason !== "REASON_MAILBOX_FULL";
}

// A lease is lost if it has ended, or the database was replaced or restored.
function ignoreLostLease(error) {
  if (error.reason !== "REASON_LEASE_LOST") throw error;
}

// A request to stop interrupts a job, but not a call, whose outcome would be unknown.
const shutdown = new AbortController();
const stopped = (error) => shutdown.signal.aborted && error.name === "AbortError";

const duration = (ms) => `${(ms / 1000).toFixed(3)}s`;
const encode = (text) => Buffer.from(text).toString("base64");
const decode = (data = "") => Buffer.from(data, "base64").toString(); // JSON omits empty fields

async function post(endpoint, method, type, body, timeout) {
  const response = await new Promise((resolve, reject) => {
    const options = { method: "POST", headers: { "Content-Type": type }, timeout };
    const request = http.request(`http://${endpoint}/weensydb.v1.${method}`, options, resolve);
    request.on("timeout", () => request.destroy(new Error("timed out")));
    request.on("error", reject);
    request.end(body);
  });
  if (response.headers["content-type"] === type) return response;
  response.destroy(); // from a proxy, or a server without this method
  const code = response.statusCode >= 500 ? "unavailable" : "unimplemented";
  throw new Failure({ code, message: `${method}: HTTP status ${response.statusCode}` });
}

// A frame of a stream has a byte of flags, a length of 4 bytes and a message.
function frame(message) {
  const body = Buffer.from(JSON.stringify(message));
  const header = Buffer.alloc(5);
  header.writeUInt32BE(body.length, 1);
  return Buffer.concat([header, body]);
}

async function* messages(response) {
  let data = Buffer.alloc(0);
  for await (const chunk of response) {
    data = Buffer.concat([data, chunk]);
    while (data.length >= 5 && data.length >= 5 + data.readUInt32BE(1)) {
      const end = 5 + data.readUInt32BE(1);
      const message = JSON.parse(data.subarray(5, end));
      if (data[0] !== 0) throw new Failure(message.error); // the end of the stream
      yield message;
      data = data.subarray(end);
    }
  }
}

class Client {
  constructor(endpoints) {
    this.endpoints = endpoints;
    this.current = 0;
  }

  async leave(node) {
    this.current = (node + 1) % this.endpoints.length;
    await sleep(100);
  }

  // Repeats a call until its outcome is known. It needs a requestId unless it is safe to repeat.
  async call(method, request) {
    const body = JSON.stringify(request);
    const timeout = TIMEOUT + (request.wait ? WAIT : 0);
    let giveUp = performance.now() + RETRY_FOR;
    for (;;) {
      const node = this.current;
      try {
        const response = await post(this.endpoints[node], method, "application/json", body, timeout);
        const reply = await json(response);
        if (response.statusCode !== 200) throw new Failure(reply);
        return reply;
      } catch (error) {
        if (error.reason === "REASON_BUSY" && request.wait) {
          shutdown.signal.throwIfAborted();
          giveUp = performance.now() + RETRY_FOR; // wait again, with the same request ID
          continue;
        }
        if (!transient(error) || performance.now() > giveUp) throw error;
        await this.leave(node);
      }
    }
  }

  execute(...operations) {
    return this.call("TransactionService/Execute", { operations, requestId: randomUUID() });
  }

  // Renews the lease of a lock or a message while action runs.
  async renewing(method, granted, action) {
    const done = new AbortController();
    const renew = async () => {
      for (let reply = granted; ; ) {
        await sleep((parseFloat(reply.ttl) * 1000) / 5, null, { signal: done.signal });
        reply = await this.call(method, { lease: granted.lease, ttl: duration(LEASE) });
      }
    };
    renew().catch(() => {}); // if the lease is lost, the transaction that uses it fails too
    try {
      return await action();
    } finally {
      done.abort();
    }
  }

  // Yields each message of a watch once and in order. It fails if the database is replaced or restored.
  async *watch(prefix) {
    const request = { prefix: encode(prefix) };
    for (;;) {
      const node = this.current;
      try {
        const type = "application/connect+json";
        const response = await post(this.endpoints[node], "WatchService/Watch", type, frame(request), WATCH_TIMEOUT);
        for await (const message of messages(response)) {
          request.identity ??= message.identity;
          request.after = message.position ?? "0";
          yield message;
        }
      } catch (error) {
        if (!transient(error)) throw error;
      }
      await this.leave(node);
    }
  }
}

// Stands for the real work, which may run more than once. A job is {"name": ..., "seconds": ...}.
async function runJob(body, signal) {
  const job = JSON.parse(body);
  await sleep(job.seconds * 1000, null, { signal });
  return `example:done:${job.name}`;
}

// Runs a job and stores its result, or moves it to the dead letters.
async function finish(db, job, attempt) {
  const ack = { ack: { lease: job.lease } };
  // Checked first, so that it also catches a job that crashes its worker.
  if (attempt > MAX_ATTEMPTS) return db.execute(ack, { send: { mailbox: "jobs:dead", body: job.body } });
  const key = await runJob(decode(job.body), shutdown.signal);
  return db.execute(ack, { increment: { key: encode(key), delta: 1, initial: 1 } });
}

// Returns a job to its mailbox without using up an attempt.
async function giveBack(db, job) {
  await db.call("QueueService/ReleaseAfter", { lease: job.lease, yield: true });
}

async function workOnce(db) {
  const times = { ttl: duration(LEASE), wait: duration(WAIT) };
  const job = await db.call("MailboxService/Take", { mailbox: "jobs", requestId: randomUUID(), ...times });
  const attempt = Number(job.attempts);
  // The last call needs the lease too, and may be retried.
  await db.renewing("MessageService/Extend", job, async () => {
    try {
      shutdown.signal.throwIfAborted();
      await finish(db, job, attempt);
    } catch (error) {
      if (stopped(error)) return giveBack(db, job);
      // This also handles a result or a dead letter that is refused.
      console.error(`job ${job.number}, attempt ${attempt}: ${JSON.stringify(error.message)}`);
      const backoff = 50 * 2 ** Math.min(attempt, 10);
      await db.call("QueueService/ReleaseAfter", { lease: job.lease, delay: duration(backoff) });
    }
  });
}

// Runs the jobs of the mailbox "jobs" until SIGTERM or SIGINT. The result of each is stored exactly once.
async function work(db) {
  // A second signal ends the process at once.
  for (const name of ["SIGTERM", "SIGINT"]) process.once(name, () => shutdown.abort());
  while (!shutdown.signal.aborted) {
    try {
      await workOnce(db);
    } catch (error) {
      if (!stopped(error)) ignoreLostLease(error); // the job will be delivered again
    }
  }
}

// Adds to a total, and returns it. The write is refused unless the lock is still held.
async function addUnderLock(db, amount) {
  const key = encode("example:total");
  const holder = `${hostname()}:${process.pid}`;
  const times = { ttl: duration(LEASE), wait: duration(WAIT) };
  for (;;) {
    const grant = await db.call("LockService/Lock", { names: ["total"], holder, requestId: randomUUID(), ...times });
    const fence = { fence: { lease: grant.lease } };
    try {
      return await db.renewing("LockService/Renew", grant, async () => {
        const { results } = await db.execute({ get: { key } });
        const total = amount + BigInt(decode(results[0].get.item?.value));
        await db.execute(fence, { put: { key, value: encode(String(total)) } });
        return total;
      });
    } catch (error) {
      ignoreLostLease(error); // nothing was written, so start again
    } finally {
      await db.call("LockService/Unlock", { lease: grant.lease }).catch(ignoreLostLease);
    }
  }
}

// Adds the number on each line of the input to the total.
async function add(db) {
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(String(await addUnderLock(db, BigInt(line))));
  }
}

// Prints the changes that work and add make.
async function watch(db) {
  let count = 0;
  for await (const { position, changes = [] } of db.watch("example:")) {
    if (count++ === 0) console.log("watching");
    for (const { item } of changes) console.log(position, decode(item?.key), decode(item?.value));
  }
}

const [name, ...endpoints] = process.argv.slice(2);
const command = new Map(Object.entries({ work, add, watch })).get(name);
if (!command || endpoints.length === 0) {
  console.error("Usage: node failover.mjs work|add|watch HOST:PORT...");
  process.exit(2);
}
await command(new Client(endpoints));

// Takes a lock, writes under its fencing token, and shows that the token is refused after the unlock.
// Usage: node fenced-write.js [URL]
import { randomUUID } from "node:crypto";
import { ConnectError, createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { FailureSchema, Reason } from "./gen/weensydb/v1/failure_pb.js";
import { KVService } from "./gen/weensydb/v1/kv_pb.js";
import { LockService } from "./gen/weensydb/v1/lock_pb.js";
import { TransactionService } from "./gen/weensydb/v1/transaction_pb.js";

const transport = createGrpcTransport({ baseUrl: process.argv[2] ?? "http://127.0.0.1:6163", defaultTimeoutMs: 30_000 });
const kv = createClient(KVService, transport);
const locks = createClient(LockService, transport);
const transactions = createClient(TransactionService, transport);

const name = "report-lock";
const key = Buffer.from("report");

// The transaction stores the text only if the lock is still held under this fencing token.
function write(fence, text) {
  return transactions.execute({
    operations: [
      { kind: { case: "fence", value: { name, fence } } },
      { kind: { case: "put", value: { key, value: Buffer.from(text) } } },
    ],
    requestId: randomUUID(), // a retry with the same ID would return the first result
  });
}

const { fence } = await locks.lock({ names: [name], ttl: { seconds: 60n }, wait: { seconds: 10n } });
console.log(`locked with fencing token ${fence}`);

await write(fence, "written by the holder");
console.log("fenced write accepted");

await locks.unlock({ name, fence });
console.log("unlocked");

try {
  await write(fence, "written by a stale holder");
  console.log("stale write accepted");
} catch (error) {
  const [failure] = ConnectError.from(error).findDetails(FailureSchema);
  if (failure?.reason !== Reason.LEASE_LOST) throw error;
  console.log(`stale write refused: ${error.rawMessage}`);
}

const { item } = await kv.get({ key });
console.log(`report: ${Buffer.from(item.value)}`);

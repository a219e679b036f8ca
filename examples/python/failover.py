"""A worker, a fenced lock and a watch that survive a failover. It uses only the standard library.

Usage: python3 failover.py work|add|watch HOST:PORT...
"""

import contextlib
import http.client
import json
import os
import socket
import struct
import sys
import threading
import time
import uuid
from base64 import b64decode, b64encode

LEASE = "3s"  # how soon others take over after a crash of this process
WAIT = "5s"  # only a limited wait can tell a dead connection from an idle one
TIMEOUT = 15  # seconds; longer than WAIT, and than the 5 seconds between the messages of an idle watch
RETRY_FOR = 40  # seconds; with TIMEOUT, less than the 60 for which a request ID is kept
MAX_ATTEMPTS = 5
TRANSIENT = {"unavailable", "resource_exhausted", "deadline_exceeded", "canceled", "internal", "unknown"}


class Failure(Exception):
    """An error that the database has returned."""

    def __init__(self, error):
        super().__init__(error.get("message"))
        self.code = error["code"]
        self.reason = error.get("details", [{}])[0].get("debug", {}).get("reason")


class LeaseLost(Failure):
    """The lease has ended, or the database was replaced or restored."""


def failure(error):
    return LeaseLost(error) if Failure(error).reason == "REASON_LEASE_LOST" else Failure(error)


class Client:
    def __init__(self, endpoints):
        self.endpoints = endpoints
        self.current = 0

    @contextlib.contextmanager
    def post(self, method, content_type, body):
        """Sends a request to the current node. After a transient error, the next node becomes current."""
        current = self.current
        connection = http.client.HTTPConnection(self.endpoints[current], timeout=TIMEOUT)
        try:
            connection.request("POST", "/weensydb.v1." + method, body, {"Content-Type": content_type})
            response = connection.getresponse()
            if response.getheader("Content-Type") != content_type:  # a proxy, or a server without this method
                code = "unavailable" if response.status >= 500 else "unimplemented"
                raise Failure({"code": code, "message": f"{method}: HTTP status {response.status}"})
            yield response
        except Exception as error:
            if transient(error):
                self.current = (current + 1) % len(self.endpoints)
                time.sleep(0.1)
            raise
        finally:
            connection.close()

    def call(self, method, **request):
        """Repeats a call until its outcome is known. It needs a requestId unless it is safe to repeat."""
        give_up = time.monotonic() + RETRY_FOR
        while True:
            try:
                with self.post(method, "application/json", json.dumps(request)) as response:
                    reply = json.load(response)
                    if response.status != 200:
                        raise failure(reply)
                    return reply
            except Exception as error:
                if isinstance(error, Failure) and error.reason == "REASON_BUSY" and "wait" in request:
                    give_up = time.monotonic() + RETRY_FOR  # wait again, with the same request ID
                elif not transient(error) or time.monotonic() > give_up:
                    raise

    def execute(self, *operations):
        return self.call("TransactionService/Execute", operations=operations, requestId=new_id())

    @contextlib.contextmanager
    def renewing(self, method, granted):
        """Renews the lease of a lock or a message while a block runs."""
        done = threading.Event()

        def renew():
            reply = granted
            with contextlib.suppress(LeaseLost):  # the transaction that uses the lease will fail too
                while not done.wait(float(reply["ttl"].rstrip("s")) / 3):
                    reply = self.call(method, lease=granted["lease"], ttl=LEASE)

        threading.Thread(target=renew, daemon=True).start()
        try:
            yield
        finally:
            done.set()

    def watch(self, prefix):
        """Yields each message of a watch once and in order. It fails if the database is replaced or restored."""
        request = {"prefix": encode(prefix)}
        while True:
            body = json.dumps(request).encode()
            frame = struct.pack(">BI", 0, len(body)) + body  # flags, length, message
            try:
                with self.post("WatchService/Watch", "application/connect+json", frame) as response:
                    while True:
                        flags, length = struct.unpack(">BI", read(response, 5))
                        message = json.loads(read(response, length))
                        if flags:  # the end of the stream
                            raise Failure(message["error"])
                        request.setdefault("identity", message.get("identity"))
                        request["after"] = message.get("position", "0")
                        yield message
            except Exception as error:
                if not transient(error):
                    raise


def transient(error):
    if isinstance(error, Failure):
        return error.code in TRANSIENT and error.reason != "REASON_MAILBOX_FULL"
    return isinstance(error, (OSError, http.client.HTTPException))


def read(response, length):
    data = response.read(length)
    if len(data) < length:
        raise http.client.IncompleteRead(data)
    return data


def new_id():
    return uuid.uuid4().hex


def encode(text):
    return b64encode(text.encode()).decode()


def decode(data):
    return b64decode(data).decode(errors="replace")


def run_job(body):
    """Stands for the real work, which may run more than once. A job is {"name": ..., "seconds": ...}."""
    job = json.loads(body)
    time.sleep(job["seconds"])
    return "example:done:" + job["name"]


def finish(db, job, attempt):
    """Runs a job and stores its result, or moves it to the dead letters."""
    ack = {"ack": {"lease": job["lease"]}}
    body = job.get("body", "")  # JSON omits empty fields
    if attempt > MAX_ATTEMPTS:  # checked first, so that it also catches a job that crashes its worker
        db.execute(ack, {"send": {"mailbox": "jobs:dead", "body": body}})
        return
    with db.renewing("MessageService/Extend", job):
        key = run_job(decode(body))
    db.execute(ack, {"increment": {"key": encode(key), "delta": 1, "initial": 1}})


def work(db):
    """Runs the jobs of the mailbox "jobs". The result of each is stored exactly once."""
    while True:
        with contextlib.suppress(LeaseLost):  # the job will be delivered again
            job = db.call("MailboxService/Take", mailbox="jobs", ttl=LEASE, wait=WAIT, requestId=new_id())
            if "deliveries" not in job:
                sys.exit("the leader does not count deliveries")
            attempt = int(job["deliveries"])
            try:
                finish(db, job, attempt)
            except Exception as error:  # also if its result or its dead letter is refused
                print(f"job {job['number']}, attempt {attempt}: {error!r}", file=sys.stderr)
                backoff = 0.05 * 2 ** min(attempt, 10)
                db.call("QueueService/ReleaseAfter", lease=job["lease"], delay=f"{backoff:.3f}s")


def add_under_lock(db, amount):
    """Adds to a total, and returns it. The write is refused unless the lock is still held."""
    key = encode("example:total")
    holder = f"{socket.gethostname()}:{os.getpid()}"
    while True:
        grant = db.call("LockService/Lock", names=["total"], holder=holder, ttl=LEASE, wait=WAIT, requestId=new_id())
        fence = {"fence": {"lease": grant["lease"]}}
        try:
            with db.renewing("LockService/Renew", grant):
                item = db.execute({"get": {"key": key}})["results"][0]["get"].get("item")
                total = amount + (int(decode(item["value"])) if item else 0)
                db.execute(fence, {"put": {"key": key, "value": encode(str(total))}})
                return total
        except LeaseLost:
            pass  # nothing was written, so start again
        finally:
            with contextlib.suppress(LeaseLost):
                db.call("LockService/Unlock", lease=grant["lease"])


def add(db):
    """Adds the number on each line of the input to the total."""
    for line in sys.stdin:
        print(add_under_lock(db, int(line)), flush=True)


def watch(db):
    """Prints the changes that work and add make."""
    for count, message in enumerate(db.watch("example:")):
        if count == 0:
            print("watching", flush=True)
        for change in message.get("changes", []):
            item = change.get("item", {})
            print(message["position"], decode(item.get("key", "")), decode(item.get("value", "")), flush=True)


if __name__ == "__main__":
    commands = {"work": work, "add": add, "watch": watch}
    if len(sys.argv) < 3 or sys.argv[1] not in commands:
        sys.exit(__doc__)
    commands[sys.argv[1]](Client(sys.argv[2:]))

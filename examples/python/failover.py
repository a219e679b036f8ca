"""A worker, a fenced lock and a watch that survive a failover. It uses only the standard library.

Usage: python3 failover.py work|add|watch HOST:PORT...
"""

import contextlib
import http.client
import json
import os
import signal
import socket
import struct
import sys
import threading
import time
import uuid
from base64 import b64decode, b64encode

# Times are in seconds. A call to a silent node must time out and be repeated elsewhere before a lease ends.
LEASE = float(os.environ.get("LEASE_SECONDS", 15))  # how soon others take over after a crash of this process
TIMEOUT = min(LEASE / 5, 5)  # for one try of a call, in addition to its wait
WAIT = TIMEOUT  # for a lock or a job; a lease whose reply is lost can run for all of this time
WATCH_TIMEOUT = 15  # longer than the 5 seconds between the messages of an idle watch
RETRY_FOR = 40  # with WAIT and TIMEOUT, less than the 60 for which a request ID is kept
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


class Stopped(BaseException):
    """The process has been asked to stop."""


class Shutdown:
    """A request to stop. It interrupts a job, but not a call, whose outcome would be unknown."""

    requested = False
    interrupts = False

    def request(self, number, _frame):
        signal.signal(number, signal.SIG_DFL)  # a second signal ends the process at once
        self.requested = True
        if self.interrupts:
            raise Stopped

    def check(self):
        if self.requested:
            raise Stopped

    @contextlib.contextmanager
    def interruptible(self):
        try:
            self.interrupts = True
            self.check()
            yield
        finally:
            self.interrupts = False


shutdown = Shutdown()


class Client:
    def __init__(self, endpoints):
        self.endpoints = endpoints
        self.current = 0

    @contextlib.contextmanager
    def post(self, method, content_type, body, timeout):
        """Sends a request to the current node. After a transient error, the next node becomes current."""
        current = self.current
        connection = http.client.HTTPConnection(self.endpoints[current], timeout=timeout)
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
        timeout = TIMEOUT + (WAIT if "wait" in request else 0)
        give_up = time.monotonic() + RETRY_FOR
        while True:
            try:
                with self.post(method, "application/json", json.dumps(request), timeout) as response:
                    reply = json.load(response)
                    if response.status != 200:
                        raise failure(reply)
                    return reply
            except Exception as error:
                if isinstance(error, Failure) and error.reason == "REASON_BUSY" and "wait" in request:
                    shutdown.check()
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
                while not done.wait(float(reply["ttl"].rstrip("s")) / 5):
                    reply = self.call(method, lease=granted["lease"], ttl=duration(LEASE))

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
                with self.post("WatchService/Watch", "application/connect+json", frame, WATCH_TIMEOUT) as response:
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


def duration(seconds):
    return f"{seconds:.3f}s"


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
    with shutdown.interruptible():
        key = run_job(decode(body))
    db.execute(ack, {"increment": {"key": encode(key), "delta": 1, "initial": 1}})


def give_back(db, job):
    """Returns a job to its mailbox without using up an attempt."""
    db.call("QueueService/ReleaseAfter", lease=job["lease"], **{"yield": True})


def work_once(db):
    job = db.call("MailboxService/Take", mailbox="jobs", ttl=duration(LEASE), wait=duration(WAIT), requestId=new_id())
    attempt = int(job["attempts"])
    with db.renewing("MessageService/Extend", job):  # the last call needs the lease too, and may be retried
        try:
            finish(db, job, attempt)
        except Stopped:
            give_back(db, job)
        except Exception as error:  # also if its result or its dead letter is refused
            print(f"job {job['number']}, attempt {attempt}: {error!r}", file=sys.stderr)
            backoff = 0.05 * 2 ** min(attempt, 10)
            db.call("QueueService/ReleaseAfter", lease=job["lease"], delay=duration(backoff))


def work(db):
    """Runs the jobs of the mailbox "jobs" until SIGTERM or SIGINT. The result of each is stored exactly once."""
    signal.signal(signal.SIGTERM, shutdown.request)
    signal.signal(signal.SIGINT, shutdown.request)
    while not shutdown.requested:
        with contextlib.suppress(LeaseLost, Stopped):  # a job whose lease is lost will be delivered again
            work_once(db)


def add_under_lock(db, amount):
    """Adds to a total, and returns it. The write is refused unless the lock is still held."""
    key = encode("example:total")
    holder = f"{socket.gethostname()}:{os.getpid()}"
    times = {"ttl": duration(LEASE), "wait": duration(WAIT)}
    while True:
        grant = db.call("LockService/Lock", names=["total"], holder=holder, requestId=new_id(), **times)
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

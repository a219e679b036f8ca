"""Connects solution.py to the checker. You need not change this file."""

import json
import sys


class Node:
    """One node while it handles one event.

    The attributes that you set on self are its state, and are kept for the next event. Like
    bodies and records, they may hold numbers, strings, booleans, None, lists, and dicts whose
    keys are strings.
    """

    __slots__ = ("id", "nodes", "others", "random", "_effects", "__dict__")

    def __init__(self, event):
        self.id = event["node"]
        self.nodes = event["nodes"]  # 1, 2 and so on
        self.others = [n for n in self.nodes if n != self.id]
        self.random = event.get("random", 0)  # from 0 to 9, if the exercise provides it
        self._effects = {"persist": [], "send": [], "timers": [], "notify": []}
        vars(self).update(event["state"])

    def persist(self, record):
        """Appends a record to the log, which survives a crash."""
        self._effects["persist"].append(_copy(record))

    def send(self, to, name, body=None):
        """Sends a message. The default body is {}."""
        self._effects["send"].append({"to": to, "name": name, "body": {} if body is None else _copy(body)})

    def set_timer(self, name, ms):
        """Calls timeout once, after ms milliseconds. Replaces a timer of the same name."""
        self._effects["timers"].append({"name": name, "ms": ms})

    def cancel_timer(self, name):
        """Cancels a timer if it is set."""
        self.set_timer(name, -1)

    def notify(self, name, value=0):
        """Gives the node's program a notice."""
        self._effects["notify"].append({"name": name, "value": value})


def _copy(value):
    copy = json.loads(json.dumps(value, default=repr, skipkeys=True, allow_nan=False))
    if copy != value:
        raise TypeError(f"JSON cannot hold {value!r}: use lists instead of sets and tuples, and strings as keys")
    return copy


def run(solution):
    """Answers the checker's events with instances of the class solution."""
    for line in sys.stdin.buffer:
        event = json.loads(line)
        node = solution(event)
        if event["type"] == "start":
            node.start(event["log"])
        elif event["type"] == "command":
            node.command(event["name"], event["value"])
        elif event["type"] == "message":
            node.receive(event["from"], event["name"], event["body"])
        else:
            node.timeout(event["name"])
        sys.stderr.flush()
        print(json.dumps({"id": event["id"], "state": _copy(vars(node)), **node._effects}), file=sys.__stdout__, flush=True)


sys.stdout = sys.stderr  # so that print does not disturb the replies

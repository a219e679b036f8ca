from node import Node, run


class Solution(Node):
    def start(self, log):
        """A node's first event, also after a crash. Add attributes as you need them."""
        # Your turn: which calls may the server have executed before it crashed?

    def command(self, name, value):
        """Handles a command from the node's program."""
        if name == "call":
            self.send(1, "REQUEST", {"call": value})
        else:  # "done"
            self.send(value // 100, "REPLY", {"call": value})

    def receive(self, sender, name, body):
        """Handles a message."""
        if name == "REQUEST":
            self.notify("execute", body["call"])
        else:
            self.notify("return", body["call"])
        # Your turn: recognize duplicate and stale messages.

    def timeout(self, name):
        """Handles the expiry of a timer."""
        # Your turn: repeat a request that got no reply.


run(Solution)

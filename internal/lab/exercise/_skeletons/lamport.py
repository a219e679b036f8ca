from node import Node, run


class Solution(Node):
    def start(self, log):
        """A node's first event, also after a crash. Add attributes as you need them."""
        self.clock = 0
        # Your turn: do not reuse timestamps after a crash.

    def command(self, name, value):
        """Handles a command from the node's program."""
        self.clock += 1
        if name == "send":
            self.send(value, "HELLO", {})
        self.notify("stamp", self.clock)
        # Your turn: tell the receiver what it needs to know.

    def receive(self, sender, name, body):
        """Handles a message."""
        self.clock += 1
        self.notify("stamp", self.clock)
        # Your turn: this counter ignores the sender's clock.

    def timeout(self, name):
        """Handles the expiry of a timer."""


run(Solution)

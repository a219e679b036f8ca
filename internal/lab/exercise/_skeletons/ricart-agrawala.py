from node import Node, run


class Solution(Node):
    def start(self, log):
        """A node's first event, also after a crash. Add attributes as you need them."""
        self.phase = "RELEASED"  # or WANTED or HELD

    def command(self, name, value):
        """Handles a command from the node's program."""
        if name == "acquire":
            self.phase = "WANTED"
            for other in self.others:
                self.send(other, "REQUEST", {})
        # Your turn: give the request a Lamport timestamp, and handle "release".

    def receive(self, sender, name, body):
        """Handles a message."""
        # Your turn: reply to a REQUEST or defer it, and notify "enter" after the last REPLY.

    def timeout(self, name):
        """Handles the expiry of a timer."""


run(Solution)

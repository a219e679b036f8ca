from node import Node, run


class Solution(Node):
    def start(self, log):
        """A node's first event, also after a crash. Add attributes as you need them."""
        self.ballot = 0  # of this proposer
        self.value = None  # that it proposes
        # Your turn: recover what an acceptor and a proposer must not forget.

    def command(self, name, value):
        """Handles a command from the node's program."""
        self.ballot, self.value = self.id, value
        for acceptor in self.nodes:
            self.send(acceptor, "PREPARE", {"ballot": self.ballot})
        # Your turn: never use a ballot twice.

    def receive(self, sender, name, body):
        """Handles a message."""
        # Your turn: handle PREPARE, PROMISE, ACCEPT and ACCEPTED.

    def timeout(self, name):
        """Handles the expiry of a timer."""
        # Your turn: try again with a higher ballot.


run(Solution)

from node import Node, run


class Solution(Node):
    def start(self, log):
        """A node's first event, also after a crash. Add attributes as you need them."""
        self.phase = "INIT"  # or WAIT, READY, COMMIT or ABORT
        # Your turn: recover from the log.

    def command(self, name, value):
        """Handles a command from the node's program."""
        if name == "begin" and self.phase == "INIT":
            self.phase = "WAIT"
            for worker in self.others:
                self.send(worker, "VOTE-REQ")
        # Your turn: vote on "yes" and "no".

    def receive(self, sender, name, body):
        """Handles a message."""
        if name == "VOTE-REQ" and self.phase == "INIT":
            self.notify("prepare")
        # Your turn: count votes, and handle the decision.

    def timeout(self, name):
        """Handles the expiry of a timer."""
        # Your turn: in which phases may a node abort on its own, and what can it do in the others?


run(Solution)

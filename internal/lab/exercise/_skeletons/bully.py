from node import Node, run


class Solution(Node):
    def start(self, log):
        """A node's first event, also after a crash. Add attributes as you need them."""
        self.leader = None
        self.command("elect", 0)

    def command(self, name, value):
        """Handles a command from the node's program."""
        for other in self.others:
            if other > self.id:
                self.send(other, "ELECTION")
        self.set_timer("answer", 10)

    def receive(self, sender, name, body):
        """Handles a message."""
        # Your turn: handle ELECTION, OK and COORDINATOR.

    def timeout(self, name):
        """Handles the expiry of a timer."""
        # Your turn: win if no higher node has answered. What if one answered, and then died?


run(Solution)

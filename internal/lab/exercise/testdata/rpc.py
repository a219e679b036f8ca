from node import Node, run


class Solution(Node):
    def start(self, log):
        self.pending = None
        self.replies = {str(call): "unknown" for call in log}

    def command(self, name, value):
        if name == "call":
            self.pending = value
            self.timeout("retry")
        else:
            self.replies[str(value)] = "return"
            self.send(value // 100, "return", value)

    def receive(self, sender, name, call):
        if name != "request":
            if call == self.pending:
                self.pending = None
                self.cancel_timer("retry")
                self.notify(name, call)
        elif str(call) not in self.replies:
            self.replies[str(call)] = None
            self.persist(call)
            self.notify("execute", call)
        elif self.replies[str(call)]:
            self.send(sender, self.replies[str(call)], call)

    def timeout(self, name):
        self.send(1, "request", self.pending)
        self.set_timer("retry", 15)


run(Solution)

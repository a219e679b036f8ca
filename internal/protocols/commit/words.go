package commit

import (
	"encoding/json"
	"slices"
	"time"

	"weensydb/machine"
)

// The states. As the kind of a message each says that its sender is in it.
const (
	Init   = "INIT"   // nothing was promised yet
	Wait   = "WAIT"   // the coordinator waits for votes
	Ready  = "READY"  // the worker has voted YES, and does what it is told
	Commit = "COMMIT" // decided: all of it happens
	Abort  = "ABORT"  // decided: nothing happens
)

// The other kinds of messages.
const (
	Prepare = "PREPARE" // coordinator: can you commit? The body names all workers
	Yes     = "YES"     // worker: I can, whatever happens
	No      = "NO"      // worker: I have aborted
	Ack     = "ACK"     // worker: I have committed, and shall not ask
	Inquire = "INQUIRE" // worker in READY: in which state are you?
)

// MaxWorkers is how many workers a transaction has at most.
const MaxWorkers = 1000

// Begin is the command that begins a transaction. It has between 1 and MaxWorkers
// workers, each named once; if not, it aborts.
type Begin struct{ Workers []machine.NodeID }

// Cancel is the command of a program that gives its transaction up. It comes too late
// for a coordinator that has decided, and for a worker that has voted.
type Cancel struct{}

// Decided is the notice that a node has reached Commit or Abort. After a crash it may
// come again.
type Decided struct {
	State   string
	Blocked time.Duration // how long the worker was blocked
}

// Blocked is the notice that a worker waits for the decision, and that nobody who
// answers knows it.
type Blocked struct{ Locks []string }

// Finished is the notice of a coordinator that nobody needs it any more: it may be
// forgotten, and so may its log.
type Finished struct{}

// silence is the name of the only timer: it runs while an answer is due.
const silence = "silence"

// wait sets the timer.
func wait(patience time.Duration) []machine.Timer {
	return []machine.Timer{{Name: silence, After: patience}}
}

// stopped cancels the timer.
func stopped() []machine.Timer { return wait(-1) }

// to sends a message of this kind to each node.
func to(nodes []machine.NodeID, kind string, body []byte) []machine.Msg {
	messages := make([]machine.Msg, len(nodes))
	for i, node := range nodes {
		messages[i] = machine.Msg{To: node, Kind: kind, Body: body}
	}
	return messages
}

// without returns nodes without one. It changes no slice, for states share them.
func without(nodes []machine.NodeID, node machine.NodeID) []machine.NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), func(n machine.NodeID) bool { return n == node })
}

// valid holds for the workers that a transaction can have.
func valid(workers []machine.NodeID) bool {
	if len(workers) == 0 || len(workers) > MaxWorkers {
		return false
	}
	sorted := slices.Sorted(slices.Values(workers))
	return len(slices.Compact(sorted)) == len(workers)
}

// decodeWorkers returns whom a PREPARE names.
func decodeWorkers(body []byte) (workers []machine.NodeID, ok bool) {
	err := json.Unmarshal(body, &workers)
	return workers, err == nil && valid(workers)
}

// encode returns what goes into a log or a message, as JSON.
func encode(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic("commit: " + err.Error()) // there are only strings and numbers in it
	}
	return text
}

// restore gives state the last record of a log, if there is one.
func restore(log [][]byte, state any) {
	if len(log) == 0 {
		return
	}
	if err := json.Unmarshal(log[len(log)-1], state); err != nil {
		panic("commit: invalid log record: " + err.Error())
	}
}

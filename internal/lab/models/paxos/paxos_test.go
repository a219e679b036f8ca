package paxos

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"weensydb/internal/protocols/node"
	"weensydb/internal/testutil"
	"weensydb/machine"
)

var acceptors = []machine.NodeID{"1", "2", "3"}

// process describes a node in a child process.
type process struct {
	ID       machine.NodeID
	Nodes    map[machine.NodeID]string
	Dir      string
	Proposer int // 0 for an acceptor
	Value    Propose
}

const child = testutil.Role[process]("WEENSYDB_TEST_PAXOS")

func TestMain(m *testing.M) {
	child.Main(process.run)
	os.Exit(m.Run())
}

func (p process) run() error {
	var core machine.Machine = new(Acceptor)
	if p.Proposer > 0 {
		core = NewProposer(Config{ID: p.Proposer, Proposers: 2, Acceptors: acceptors, Timeout: 5 * time.Second, Slot: time.Millisecond})
	}
	n, err := node.Start(node.Config{ID: p.ID, Nodes: p.Nodes, Dir: p.Dir, Notify: func(what any) { fmt.Println(what) }}, core)
	if err != nil {
		return err
	}
	defer n.Close()
	fmt.Println("ready")
	if err := n.Do(p.Value); err != nil { // an acceptor ignores it
		return err
	}
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

// TestProcesses chooses a value over TCP, and kills every process that knows it. A second
// proposer must find it in the log of the one acceptor that restarts.
func TestProcesses(t *testing.T) {
	nodes, dir := testutil.PeerAddrs[machine.NodeID](t, "tcp", 5), t.TempDir()
	start := func(p process) *testutil.Child {
		p.Nodes, p.Dir = nodes, filepath.Join(dir, string(p.ID))
		c := child.Start(t, p)
		c.Expect(t, "ready")
		return c
	}
	first, second := start(process{ID: "1"}), start(process{ID: "2"})
	ann := start(process{ID: "4", Proposer: 1, Value: "tea"})
	ann.Expect(t, "decided tea")
	ann.Kill()
	first.Kill()
	second.Kill()

	start(process{ID: "2"})
	start(process{ID: "3"})
	start(process{ID: "5", Proposer: 2, Value: "coffee"}).Expect(t, "decided tea")
}

func TestBallotsAreNotReused(t *testing.T) {
	log := [][]byte{}
	for _, want := range []int{2, 5, 8} {
		p := NewProposer(Config{ID: 2, Proposers: 3, Acceptors: acceptors})
		p.Step(machine.Event{Recovered: log})
		log = append(log, p.Step(machine.Event{Cmd: Propose("tea")}).Persist...)
		if p.Ballot != want {
			t.Errorf("ballot %d after a restart, want %d", p.Ballot, want)
		}
	}
}

// TestAcceptIsAPromise delivers an ACCEPT whose PREPARE was lost, and recovers from its record.
func TestAcceptIsAPromise(t *testing.T) {
	var a, restarted Acceptor
	out := a.Step(machine.Event{Msg: &machine.Msg{Kind: "ACCEPT", Body: []byte(`{"ballot":2,"value":"green tea"}`)}})
	restarted.Step(machine.Event{Recovered: out.Persist})
	if want := (Acceptor{2, Proposal{2, "green tea"}}); a != want || restarted != want {
		t.Errorf("%v, and %v after a restart; want %v", a, restarted, want)
	}
}

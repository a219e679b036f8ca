package node

import (
	"encoding/json"
	"log/slog"
	"slices"
	"testing"

	"go.uber.org/goleak"

	"weensydb/internal/testutil"
	"weensydb/machine"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const longWait = testutil.Timeout

var must = testutil.Must

// A notebook is a machine that sends what it is told to, and persists what it gets.
type notebook struct {
	Got []string
}

// A note goes from one notebook to another.
type note struct {
	to   machine.NodeID
	text string
}

func (b *notebook) Step(e machine.Event) (effects machine.Effects) {
	switch cmd := e.Cmd.(type) {
	case note:
		effects.Send = []machine.Msg{{To: cmd.to, Kind: "NOTE", Clock: 7, Body: []byte(cmd.text)}}
	case machine.Effects:
		return cmd
	}
	for _, r := range e.Recovered {
		b.Got = append(b.Got, b.read(r)...)
	}
	if e.Msg != nil {
		b.Got = append(b.Got, string(e.Msg.Body))
		effects.Persist = [][]byte{e.Msg.Body}
		effects.Notify = []any{string(e.Msg.Body)}
	}
	if e.Timer != "" {
		effects.Notify = []any{e.Timer}
	}
	return effects
}

// Compact leaves one record of all.
func (b *notebook) Compact() [][]byte {
	all, err := json.Marshal(b.Got)
	if err != nil {
		panic(err)
	}
	return [][]byte{all}
}

func (b *notebook) read(record []byte) (notes []string) {
	if json.Unmarshal(record, &notes) != nil {
		notes = []string{string(record)}
	}
	return notes
}

func (b *notebook) State() any             { return &notebook{slices.Clone(b.Got)} }
func (b *notebook) Clone() machine.Machine { return b.State().(*notebook) }

// got returns what the notebook of a node has.
func got(t testing.TB, n *Node) []string {
	t.Helper()
	state, err := n.State()
	must(t, err)
	return state.(*notebook).Got
}

// addresses finds places for nodes "1", "2", ...
var addresses = testutil.PeerAddrs[machine.NodeID]

// start starts a node with a notebook, until the test ends.
func start(t testing.TB, c Config) *Node {
	t.Helper()
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	n, err := Start(c, &notebook{})
	must(t, err)
	t.Cleanup(func() { n.Close() })
	return n
}

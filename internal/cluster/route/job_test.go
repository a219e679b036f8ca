package route

import (
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// A countingEngine lets every request succeed.
type countingEngine struct {
	Engine
	executed int
}

func (*countingEngine) Now() int64        { return 1 }
func (*countingEngine) Prefetch([][]byte) {}

func (e *countingEngine) Execute(_ *store.Request, res *store.Result, _ *backend.Ticket) bool {
	e.executed++
	res.Position = 0 // a reused workspace has that of an earlier test
	res.Outcome = store.Outcome{}
	return true
}

// A window that stops early costs only a round trip, so no test of replies would notice.
func TestWindowContinuesWithSingleItemOperations(t *testing.T) {
	const added store.Op = 200
	*added.Properties() = store.Properties{Scope: store.ScopeOneItem}
	defer func() { *added.Properties() = store.Properties{} }()

	for op, want := range map[store.Op]int{store.Touch: 2, added: 2, store.Exchange: 1, store.Flush: 1, added + 1: 1} {
		window := backend.Codec{Data: appendMessage(nil, windowKind, 1)}
		(&head{effects: true}).code(&window)
		window.Request(&store.Request{Op: store.Set})
		window.Request(&store.Request{Op: op})
		e := new(countingEngine)
		l := NewLeader(LeaderConfig{
			Engine: e, Reader: plainReader{}, Completed: func() uint64 { return 0 }, Force: func() {}, NextID: func() ID { return ID{} },
			Now: func() time.Duration { return 0 }, Wake: func() {}, Limit: 1 << 20,
		})
		l.Open(nullLink{}, Hello{}, 0).Receive(window.Data)
		l.Close()
		if e.executed != want {
			t.Errorf("operation %d after a set: %d requests are executed, want %d", op, e.executed, want)
		}
	}
}

package server

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/backend/admission"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// A transaction that finds memory for only some of its items returns what it has taken.
func TestRefusedTransactionReturnsPages(t *testing.T) {
	const items, size, memory = 300, 20_000, 4 << 20
	arena := store.NewArena(memory, 2*size)
	defer arena.Close()
	arena.Provide() // without ready pages, the transaction would take none
	l := &slowLog{table: store.New(store.Options{Log: store.NewCounter(0), Arena: arena, MaxItemSize: 2 * size})}
	e := &env{Config: testConfig(l)}
	e.MaxItemSize, e.Buffers = 2*size, admission.NewBudget(64<<20)
	s := newSession(wire.Memcache, e, func() {})
	defer s.Close()
	drive(s, "begin\r\n")
	for i := range items {
		drive(s, fmt.Sprintf("set k%d 0 0 %d\r\n%s\r\n", i, size, strings.Repeat("v", size)))
	}
	if out, want := drive(s, "commit\r\n"), "ABORTED 1 "+wire.ErrNoMemory+"\r\n"; out != want {
		t.Fatalf("got %.80q, want %q", out, want)
	}
	if used := arena.Used(); used > 0 {
		t.Errorf("%d bytes are in use after the refusal", used)
	}
}

package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// wantRefusalReported sends a quiet write of key that m must refuse, and checks that the next read of key fails. A
// quiet delete behind that read must still be executed.
func (s script) wantRefusalReported(m *clustertest.Member, key, write string) {
	s.t.Helper()
	dropped := s.droppedWrites(m)
	s.ask(m, setRequest(key, "old")+setRequest("session", "v"), "STORED", 2)
	conn := s.dial(m)
	conn.send(write + "mg missing\nget " + key + "\ndelete session noreply\n")
	if got := conn.line() + " " + conn.line(); got != "EN EOF" {
		s.t.Errorf("the replies are %q, want a miss and the end", got)
	}
	s.ask(m, "mg session\n", "EN", 1)
	if n := s.droppedWrites(m) - dropped; n != 1 {
		s.t.Errorf("%d writes were counted", n)
	}
}

func TestRefusedQuietWrites(t *testing.T) {
	testutil.SoakOnly(t) // see TestQuietWrites
	t.Parallel()
	refused := []string{strings.Repeat("x", 3<<19), strings.Repeat("x", 2<<20)} // for memory, and for its size
	runScript(t, "on every route", func(s script) {
		quotas, err := weensydb.LoadQuotas(testutil.TempFile(s.t, "q 256K\n"))
		must(s.t, err)
		s.Adjust = func(config *weensydb.Config) {
			config.Memory, config.MaxItemSize, config.Quotas = largeMemory, 2<<20, quotas
		}
		s.StartSharded(2, 3)
		key := s.KeyOn(0, "q")
		for _, m := range []*clustertest.Member{s.LeaderOf(0), s.FollowerOf(0), s.LeaderOf(1)} {
			for _, value := range refused {
				s.wantRefusalReported(m, key, quietSet(key, value))
			}
		}
		time.Sleep(5 * time.Second)
		s.ask(s.FollowerOf(0), "stats health\n", "writes_dropped", 3)
	})
	runScript(t, "an eviction is no refusal", func(s script) {
		s.Adjust = func(config *weensydb.Config) {
			config.Memory, config.MaxItemSize, config.Evict = smallMemory, 2<<20, weensydb.EvictExpiring
		}
		m := s.Start(3).Follower()
		filler := s.dial(m)
		for i := 0; ; i++ {
			filler.send(setRequest(fmt.Sprint("filler", i), strings.Repeat("x", 256<<10)))
			if filler.line() != "STORED" {
				break
			}
		}
		s.ask(m, "delete filler0\n", "DELETED", 1)
		for _, value := range refused {
			expiring := fmt.Sprintf("set q 0 100 %d noreply\n%s\n", len(value), value)
			s.ask(m, "set q 0 100 1\nv\n"+expiring+expiring+"mg q\nmn\n", "STORED\r\nEN\r\nMN", 1)
			s.wantRefusalReported(m, "q", expiring)
		}
	})
}

var refusalMutants = []testutil.Mutant{
	{
		Name: "refusal: a read confirms the write", Test: "TestRefusedQuietWrites/on_every_route",
		File: "../server/refusal.go", Old: "s.idle.addRefusal(&s.req)", New: "if !active { s.idle.addRefusal(&s.req) }",
	},
	{
		Name: "refusal: later writes are lost", Test: "TestRefusedQuietWrites/on_every_route",
		File: "../server/request.go", Old: "s.out.mute()", New: "s.out.mute(); s.ending = active",
	},
	{
		Name: "refusal: every set counts as evicted", Test: "TestRefusedQuietWrites/an_eviction",
		File: "../server/refusal.go", Old: "res.Number == store.Evicted", New: "(active || res.Number == store.Evicted)",
	},
}

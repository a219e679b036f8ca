package commit_test

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"weensydb/internal/protocols/commit"
	"weensydb/machine"
	"weensydb/sim"
)

// FuzzStep gives a coordinator and a worker events of all kinds, four bytes for each, with a
// body of anything. They must not panic, nor change their minds, and their states stay JSON.
func FuzzStep(f *testing.F) {
	f.Add([]byte("\x00\x01\x00\x00\x01\x01\x01\x00\x02\x02\x01\x00"), []byte(`["1","2"]`))
	f.Add([]byte("\x00\x03\x01\x00\x01\x05\x01\x00"), []byte(`["1","1"]`))
	kinds := []string{
		commit.Prepare, commit.Yes, commit.No, commit.Ack, commit.Inquire,
		commit.Init, commit.Wait, commit.Ready, commit.Commit, commit.Abort, "?",
	}
	senders := []machine.NodeID{coordinator, "1", "2", "3", ""}
	all := transaction("", 1).Invariants
	mindKept := all[slices.IndexFunc(all, func(i sim.Invariant) bool { return i.Step != nil })]
	f.Fuzz(func(t *testing.T, script, body []byte) {
		cores := []machine.Machine{commit.NewCoordinator(patience), commit.NewWorker(patience, "a")}
		for _, core := range cores {
			core.Step(machine.Event{Recovered: [][]byte{}})
		}
		for ; len(script) >= 4; script = script[4:] {
			core := cores[script[0]%2]
			e := machine.Event{Now: time.Duration(len(script))}
			switch script[3] % 8 {
			case 0:
				e.Cmd = commit.Begin{Workers: workers(int(script[1]))}
			case 1:
				e.Timer = "silence"
			case 2:
				e.Cmd = commit.Cancel{}
			default:
				e.Msg = &machine.Msg{From: senders[int(script[2])%len(senders)], To: "1", Kind: kinds[int(script[1])%len(kinds)], Body: body}
			}
			before := core.Clone()
			core.Step(e)
			if err := mindKept.Step(before, core); err != nil {
				t.Fatal(err)
			}
			if _, err := json.Marshal(core.State()); err != nil {
				t.Fatal(err)
			}
		}
	})
}

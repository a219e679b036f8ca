//go:build integration

package httpapi

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// newRule follows "Adding a rule about requests" in CONTRIBUTING.md. It is a part of every mutant.
var newRule = testutil.Mutant{
	Name: "a new rule", File: "backend/rules.go", Old: "	if req.Op == store.Exchange {",
	New: `
		if mutant != "" && string(req.Key) == "reserved" {
			return &Status{Refused, "CLIENT_ERROR reserved", "", errs.ErrKey, "INVALID", "the key is reserved"}
		}
		if req.Op == store.Exchange {`,
}

// TestNewRuleAndItsMutants adds a rule in one place. It must hold everywhere, unless a mutant omits a check.
func TestNewRuleAndItsMutants(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	mutants := []testutil.Mutant{
		newRule,
		{
			Name: "a scout accepts any request", File: "server/window.go",
			Old: "Check(&scout.op) == nil", New: "Check(&scout.op) == nil || active",
		},
		{
			Name: "a scout accepts any further key", File: "server/window.go",
			Old: "Check(&scout.op) != nil", New: "Check(&scout.op) != nil && !active",
		},
	}
	program := testutil.BuildMutants(t, "../..", mutants)
	for _, m := range mutants {
		cmd := exec.Command(program, "-test.run=^TestReservedKeyInEachFrontEnd$")
		cmd.Env = append(os.Environ(), "MUTANT="+m.Name)
		output, err := cmd.CombinedOutput()
		caught := strings.Contains(string(output), "is answered with")
		if m == newRule && err != nil || m != newRule && !caught {
			t.Errorf("%s: %v\n%.2000s", m.Name, err, output)
		}
	}
}

// TestReservedKeyInEachFrontEnd expects refusals with newRule, and otherwise shows that the requests are valid.
func TestReservedKeyInEachFrontEnd(t *testing.T) {
	t.Parallel()
	hasRule, ctx := os.Getenv("MUTANT") != "", t.Context()
	r := newRig(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}})

	update := r.db.Update(ctx, []string{"reserved"}, func(tx *weensydb.Tx) error { return tx.Set("reserved", nil) })
	for i, err := range []error{update, r.db.Set(ctx, "reserved", nil), errOf(r.db.Get(ctx, "reserved"))} {
		if hasRule && !errors.Is(err, weensydb.ErrKey) || !hasRule && err != nil {
			t.Errorf("embedded call %d: %v", i, err)
		}
	}

	transaction := errOf(r.execute(ctx, put("a", ""), put("reserved", "")))
	for _, err := range []error{transaction, errOf(r.kv.Put(ctx, put("reserved", ""))), errOf(r.kv.Get(ctx, get("reserved")))} {
		if hasRule {
			refused(t, api.Reason_REASON_INVALID, err)
		} else {
			testutil.Must(t, err)
		}
	}
	if step := api.FailureOf(transaction).GetOperation(); hasRule && step != 2 {
		t.Errorf("operation %d is named, want 2", step)
	}

	c := clustertest.StartCalm(t, 3, nil)
	for _, addr := range []string{r.db.MemcacheAddr(), c.Leader().Config.Memcache[0], c.Follower().Config.Memcache[0]} {
		talkAboutReservedKey(t, testutil.Dial(t, addr), hasRule)
	}
}

func talkAboutReservedKey(t *testing.T, conn net.Conn, hasRule bool) {
	const refusal = "CLIENT_ERROR reserved\n"
	for _, c := range []struct{ send, accepted, refused string }{
		{"nowait\n", "OK\n", "OK\n"}, // A stock client would be disconnected instead of an error in reply to a get.
		{"set a 0 0 1\n1\nset reserved 0 0 1\n2\nincr a 2\n", "STORED\nSTORED\n3\n", "STORED\n" + refusal + "3\n"},
		{
			"get a reserved a\nmn\n",
			"VALUE a 0 1\n3\nVALUE reserved 0 1\n2\nVALUE a 0 1\n3\nEND\nMN\n",
			"VALUE a 0 1\n3\n" + refusal + "MN\n",
		},
		{
			"begin\ndelete a\ndelete reserved\ncommit\n",
			"OK\nQUEUED\nQUEUED\nDELETED\nDELETED\nCOMMITTED #",
			"OK\nQUEUED\nQUEUED\nABORTED 2 " + refusal,
		},
	} {
		want := c.accepted
		if hasRule {
			want = c.refused
		}
		testutil.Talk(t, conn, strings.ReplaceAll(c.send, "\n", "\r\n"), strings.ReplaceAll(want, "\n", "\r\n"))
	}
}

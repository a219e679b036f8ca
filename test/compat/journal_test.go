//go:build integration

package compat

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb/commit/transaction"
	"weensydb/internal/testutil"
	"weensydb/peer"
)

// TestPeerLog checks that fencing tokens continue above those of each release.
func TestPeerLog(t *testing.T) {
	eachRelease(t, func(t *testing.T, release string) { checkPeerLog(t, release, "peer", peer.RicartAgrawala) })
	for _, algorithm := range []peer.Algorithm{peer.Bully, peer.Coordinator, peer.TokenRing} {
		t.Run(string(algorithm), func(t *testing.T) {
			sinceVersion2(t, func(t *testing.T, release string) {
				checkPeerLog(t, release, "elections/"+string(algorithm), algorithm)
			})
		})
	}
}

func checkPeerLog(t *testing.T, release, name string, algorithm peer.Algorithm) {
	last, err := strconv.ParseUint(fixtureFile(t, release, name+"-fence"), 10, 64)
	must(t, err)
	dir := extract(t, release, name)
	t.Chdir(t.TempDir()) // a socket path must be short
	p, err := peer.Join(peer.Config{ID: "1", Peers: map[string]string{"1": "unix:socket"}, Algorithm: algorithm, Dir: dir, TTL: time.Second})
	must(t, err)
	defer p.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	grant, err := p.Elect(ctx)
	must(t, err)
	if grant.Fence() <= last {
		t.Errorf("fencing token %d, want more than %d", grant.Fence(), last)
	}
}

// resource reports the decisions that it receives.
type resource struct {
	prepared  []string
	decisions chan string
}

func (r resource) Prepared(context.Context) ([]string, error) { return r.prepared, nil }

func (r resource) Commit(_ context.Context, id string) error {
	r.decisions <- "commit " + id
	return nil
}

func (r resource) Abort(_ context.Context, id string) error {
	r.decisions <- "abort " + id
	return nil
}

// TestManagerLog checks that logged decisions are delivered, and that the manager
// recognizes an undecided transaction as its own and aborts it.
func TestManagerLog(t *testing.T) { eachRelease(t, checkManagerLog) }

func checkManagerLog(t *testing.T, release string) {
	pending := strings.Fields(fixtureFile(t, release, "manager-pending"))
	undecided := strings.Replace(pending[0], "-1-", "-11-", 1)
	r := resource{prepared: []string{undecided}, decisions: make(chan string, 100)}
	m, err := transaction.Open(transaction.Config{Dir: extract(t, release, "manager"), Resources: map[string]transaction.Resource{"east": r}})
	must(t, err)
	defer m.Close()
	for want := []string{"commit " + pending[0], "commit " + pending[1], "abort " + undecided}; len(want) > 0; {
		got := testutil.Receive(t, "the decisions "+strings.Join(want, ", "), r.decisions)
		i := slices.Index(want, got)
		if i < 0 {
			t.Fatalf("got %q, want one of %q", got, want)
		}
		want = slices.Delete(want, i, i+1)
	}
}

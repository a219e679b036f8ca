//go:build linux

package cluster

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
)

// emptyTestbed returns three nodes that have the same --join and --bootstrap, and are not started.
func emptyTestbed(t *testing.T, prepare func(*node)) *testbed {
	b, key := &testbed{t: t, timeout: shortTimeout()}, filepath.Join(t.TempDir(), "key")
	for _, name := range []string{"A", "B", "C"} {
		n := newNode(t, "node "+name, key)
		n.flags = []string{"--election-timeout", b.timeout.String(), "--bootstrap", "3"}
		prepare(n)
		b.nodes = append(b.nodes, n)
	}
	check(t, b.nodes[0].command("cluster", "key", "new", "--cluster-key", key).Run())
	var err error
	b.key, err = transport.LoadKey(key)
	check(t, err)
	return b
}

// boot starts nodes with the present addresses of all in --join.
func (b *testbed) boot(nodes ...*node) {
	var list []string
	for _, n := range b.nodes {
		list = append(list, n.advertise)
	}
	for _, n := range nodes {
		n.start("--join", strings.Join(list, ","))
	}
}

// awaitReason waits until a node is alive, but not ready for a reason.
func (b *testbed) awaitReason(n *node, reason string) {
	b.t.Helper()
	b.await(fmt.Sprintf("/readyz of %s says %q", n.name, reason), func() bool {
		response, err := web.Get("http://" + n.http + "/readyz")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return response.StatusCode == 503 && strings.Contains(string(body), reason) && n.get("/healthz") != ""
	})
}

func (b *testbed) store() {
	b.t.Helper()
	db := b.client()
	testutil.Retry(b.t, func() error { return db.Set(b.t.Context(), "k", []byte("v")) })
}

// wantStored waits for a healthy cluster, and reads through each node what store has written.
func (b *testbed) wantStored() {
	b.t.Helper()
	b.settle()
	for _, n := range b.nodes {
		b.await(n.name+" has the value", func() bool {
			value, _ := n.command("get", "k", "--server", n.memcache).Output()
			return string(value) == "v"
		})
	}
}

func TestBootstrapUnderSilentPartitions(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	w := enterNamespaces(t)
	if w == nil {
		return
	}
	b := emptyTestbed(t, func(n *node) { w.attach(t, n) })
	first, second, third := b.nodes[0], b.nodes[1], b.nodes[2]
	w.cut(link{first, third})
	b.boot(b.nodes...)
	b.awaitReason(first, "waiting for an answer from "+third.peer)
	b.awaitReason(second, "waiting for "+first.peer+" to reach the same 3 nodes")
	w.heal(true)
	b.settle()
	b.store()

	// The first node loses its disk while it is cut off.
	w.cut(link{first, second}, link{first, third})
	first.kill()
	check(t, os.RemoveAll(first.dir))
	b.boot(first)
	b.awaitReason(first, "waiting for an answer from "+second.peer)
	w.heal(true)
	b.wantStored()

	// A copy cannot reach its original, but the other members can.
	third.kill()
	copied := newNode(t, "a copy", third.key)
	w.attach(t, copied)
	check(t, os.CopyFS(copied.dir, os.DirFS(third.dir)))
	b.boot(third)
	b.settle()
	w.cut(link{copied, third}, link{third, copied})
	copied.refuses(nil, "it was copied or moved")
	copied.refuses([]string{"--bootstrap", "3", "--join", first.advertise}, "is already running at "+third.peer)
	w.heal(true)

	// All addresses change, and the old ones fall silent.
	for _, n := range b.nodes {
		n.kill()
		w.ip(n.host, "address flush dev eth0")
		n.flags = n.flags[:len(n.flags)-1] // attach adds it again
		w.attach(t, n)
	}
	b.boot(b.nodes...)
	b.wantStored()
}

// TestKillsDuringFounding kills nodes once the first has stored its pledge. One may lose its disk.
func TestKillsDuringFounding(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	for round := range testutil.Size(1, 4, 40) {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			b := emptyTestbed(t, func(*node) {})
			b.boot(b.nodes...)
			b.await("a pledge or a member", func() bool {
				for _, n := range b.nodes {
					record, _ := os.ReadFile(filepath.Join(n.dir, "founding"))
					if strings.Contains(string(record), "pledge") || strings.Contains(n.output(), "founded the cluster") {
						return true
					}
				}
				return false
			})
			time.Sleep(time.Duration(random.Int64N(int64(b.timeout / 2)))) // any moment must do
			random.Shuffle(len(b.nodes), func(i, j int) { b.nodes[i], b.nodes[j] = b.nodes[j], b.nodes[i] })
			victims := b.nodes[random.IntN(len(b.nodes)):]
			for _, n := range victims {
				n.kill()
			}
			if random.IntN(2) == 0 {
				check(t, os.RemoveAll(victims[0].dir))
			}
			b.boot(victims...)
			b.settle()
			b.store()
			b.wantStored()
		})
	}
}

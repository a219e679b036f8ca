package cluster_test

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/internal/backend/config"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/engine"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// warnings collects what a node logs at level Warn or above.
type warnings struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func recordWarnings(m *clustertest.Member) *warnings {
	w := new(warnings)
	m.Config.Logger = slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelWarn}))
	return w
}

func (w *warnings) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text.Write(line)
}

func (w *warnings) mention(text string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Contains(w.text.String(), text)
}

// loopbackListener claims to be bound as on a stock Debian, which maps a machine's own name to 127.0.1.1.
type loopbackListener struct{ transport.Listener }

func (loopbackListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 1, 1), Port: 6164} }

// hostsFile resolves names by their prefix, because all simulated hosts have loopback addresses.
type hostsFile struct{ network.Network }

func (h hostsFile) LookupHost(ctx context.Context, host string) ([]string, error) {
	switch {
	case strings.HasPrefix(host, "local"):
		return []string{"127.0.1.1"}, nil
	case strings.HasPrefix(host, "remote"):
		return []string{"192.0.2.1"}, nil
	}
	return h.Network.LookupHost(ctx, host)
}

// runOnLoopback runs m for a few seconds with a cluster port on loopback, and returns its warnings.
func runOnLoopback(t *testing.T, c *clustertest.Cluster, m *clustertest.Member, listen string) *warnings {
	logged, sockets := recordWarnings(m), m.Host.Start()
	defer sockets.Kill()
	listener, err := sockets.Listen(m.Peer)
	check(t, err)
	settings := config.Settings(m.Config).Resolve()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	node, err := cluster.Start(ctx, cluster.Config{
		FS: m.Disk, Listener: loopbackListener{listener}, Listen: listen, Advertise: m.Advertise, Join: m.Join, Bootstrap: m.Bootstrap,
		Key: c.Key, Config: engine.NewConfig(settings), Network: hostsFile{sockets},
	})
	if err != nil {
		wantError(t, err, context.DeadlineExceeded.Error())
		return logged
	}
	<-ctx.Done()
	check(t, node.Abandon())
	return logged
}

func TestPeerPortOnLoopbackIsNamed(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const own, cause = "local1:6164", "loopback address 127.0.1.1"
		const absent = "remote2:6164"
		c.Start(1)
		named := c.Add()
		named.Advertise = c.Net.SetName("remote", named.Host) + ":6164"
		named.Start()
		restarted := c.Add()
		restarted.Start()
		c.AwaitVoters(3)
		for _, test := range []struct {
			name, listen, advertise string
			join                    []string
			bootstrap               int
			named                   bool
		}{
			{"founding", own, "", []string{own, absent}, 3, true},
			{"joining", own, "", []string{c.Members[0].Peer, absent}, 0, true},
			{"with another advertised address", own, "db9:6164", []string{absent}, 0, true},
			{"all on loopback", own, "", []string{own, "local2:6164", "local3:6164"}, 3, false},
			{"an unknown name", own, "", []string{own, "db2:6164"}, 3, false},
			{"behind a proxy", "localhost:6164", "db9:6164", []string{absent}, 0, false},
		} {
			m := c.Add()
			m.Advertise, m.Join, m.Bootstrap = test.advertise, test.join, test.bootstrap
			if got := runOnLoopback(t, c, m, test.listen).mention(cause); got != test.named {
				t.Errorf("%s: the cause is named: %v", test.name, got)
			}
		}

		restarted.Stop()
		restarted.Advertise, restarted.Join = restarted.Peer, nil
		if !runOnLoopback(t, c, restarted, own).mention(cause) {
			t.Error("a member does not name the cause")
		}
	})
}

func TestLongWaitToJoinIsAWarning(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		f := newFleet(t, c, 1)
		logged, began := recordWarnings(f.Members[0]), time.Now()
		f.begin(f.Members[0])
		testutil.Eventually(t, "the node warns", func() bool { return logged.mention("not a member of a cluster yet") })
		if waited := time.Since(began); waited < 10*time.Second {
			t.Errorf("it warns after only %v of virtual time", waited)
		}
	})
}

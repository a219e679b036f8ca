//go:build integration

package simulated

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/backend/config"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/cluster/admin"
	shardcore "weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/node/httpapi"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

var (
	firstBackup  = madeBackup{name: "first", items: 60, size: 10, messages: 5}
	secondBackup = madeBackup{name: "second", items: 40, size: 10, messages: 3}
)

// startRestore founds a cluster of some shards for a backup, whose blocks go through the last node.
func (s script) startRestore(b madeBackup, shards ...int) *restoreRun {
	s.t.Helper()
	launched := s.launchEmpty(shards...)
	r := s.newRestoreRun(b).begin(s.Members[len(s.Members)-1])
	s.adopt(launched)
	return r
}

// restoringLeader waits for the leader of a shard, which is not ready during a restore.
func (s script) restoringLeader(id int) *clustertest.Member {
	s.t.Helper()
	var i int
	testutil.Eventually(s.t, "a leader", func() bool {
		i = slices.IndexFunc(s.Members, func(m *clustertest.Member) bool {
			return m.Node != nil && m.Shard == id && m.Status().Role == admin.Leader && m.NotReady() == "restoring"
		})
		return i >= 0
	})
	return s.Members[i]
}

func (s script) restartAll() {
	s.t.Helper()
	for _, m := range s.Members {
		if m.Node != nil {
			m.PowerOff()
		}
	}
	for _, m := range s.Members {
		m.Start()
	}
}

func (s script) wantError(err error, text string) {
	s.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		s.t.Fatalf("got %v, want an error with %q", err, text)
	}
}

// replyTo returns what a node sends until it closes the connection, or stays silent for a while.
func (s script) replyTo(addr, request string) string {
	conn, err := network.Default.Dial(s.t.Context(), addr)
	must(s.t, err)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Second / 4))
	io.WriteString(conn, request)
	reply, err := io.ReadAll(conn)
	if err != nil && len(reply) == 0 {
		s.t.Errorf("%q has no reply, and its connection stays open", request)
	}
	return string(reply)
}

func binaryRequest(opcode byte, key string) string {
	header := [24]byte{0: 0x80, 1: opcode, 3: byte(len(key)), 11: byte(len(key))}
	return string(header[:]) + key
}

// wantOutage checks that each kind of request gets an error that may be retried, or only a closed connection.
func (s script) wantOutage(m *clustertest.Member) {
	requests := []string{
		"set first1 0 0 1\r\nx", "get first1", "get missing", "mg first1 v", "md first1", "incr first1 1", "flush_all",
		"stats", "lru_crawler metadump all", "cache_memlimit 100", "backup", "backup stream", "snapshot",
		"backup_verified", "watch all", "watch log", "watch log status", "lock a 1000 0", "send jobs 1\r\nx",
		"recv jobs", "keys all", "purge mailboxes all", "delete_prefix first", "position", "role", "identity",
		"locks", "mailboxes", "prepared",
		"begin\r\ndelete first1\r\ncommit",
	}
	outage := regexp.MustCompile(`^(OK\r\n(QUEUED\r\n)?)?(SERVER_ERROR (no snapshot: )?not? leader\r\n)?$`)
	for _, request := range requests {
		reply := s.replyTo(m.Config.Memcache[0], request+"\r\n")
		hasPreamble := strings.HasPrefix(request, "begin") || strings.HasPrefix(request, "lru_crawler")
		if !outage.MatchString(reply) || strings.HasPrefix(reply, "OK") != hasPreamble {
			s.t.Errorf("%q gets %q", request, reply)
		}
	}
	if reply := s.replyTo(m.Config.Weensy[0], "get first1\r\n"); reply != "SERVER_ERROR no leader\r\n" {
		s.t.Errorf("in the dialect, a get gets %q", reply)
	}
	for _, opcode := range []byte{0x00, 0x04, 0x0c} { // get, delete, getk
		reply := s.replyTo(m.Config.Memcache[0], binaryRequest(opcode, "first1"))
		if reply != "" && reply[6:8] != "\x00\x86" {
			s.t.Errorf("the binary opcode %d gets %q", opcode, reply)
		}
	}
}

// wantHTTPOutage checks the readiness and the calls of the RPC API, which the console uses too.
func (s script) wantHTTPOutage(m *clustertest.Member, p *clustertest.Process) {
	addr := netip.AddrPortFrom(m.Host.IP, 6163).String()
	listener, err := p.Listen(addr)
	must(s.t, err)
	web := httpapi.Serve(listener, httpapi.Options{Settings: config.Settings{Logger: m.Config.Logger}})
	defer web.Close()
	web.SetHost(m.Node.Host, m.Node)
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return network.Default.Dial(ctx, addr) }
	browser := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	wantUnavailable := func(response *http.Response, err error) {
		must(s.t, err)
		defer response.Body.Close()
		if body, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusServiceUnavailable {
			s.t.Errorf("%s gets %s: %s", response.Request.URL, response.Status, body)
		}
	}
	wantUnavailable(browser.Get("http://" + addr + "/readyz"))
	for _, call := range [][2]string{
		{"KVService/Get", `{"key": "Zmlyc3Qx"}`},
		{"KVService/Put", `{"key": "Zmlyc3Qx"}`},
		{"KVService/List", `{}`},
		{"LockService/ListLocks", `{}`},
		{"TreeService/CountKeys", `{}`},
		{"StatusService/GetStatus", `{}`},
		{"AdminService/TakeSnapshot", `{}`},
	} {
		url := "http://" + addr + "/weensydb.v1." + call[0]
		wantUnavailable(browser.Post(url, "application/json", strings.NewReader(call[1])))
	}
}

func TestRestoringState(t *testing.T) {
	t.Parallel()
	runScript(t, "refuses every protocol", func(s script) {
		launched := s.launchEmpty(0, 1)
		r := s.newRestoreRun(firstBackup).begin(s.Members[0])
		s.adopt(launched)
		must(s.t, r.send(r.blocks...))
		for _, m := range s.Members {
			s.wantOutage(m)
			s.wantHTTPOutage(m, launched[m])
			s.ask(m, "stats health\n", ":name restoring\r", 1)
		}
		_, err := r.via.BeginRestore(s.t.Context(), admin.BackupSummary{})
		s.wantError(err, "cluster create --restore")
		time.Sleep(5 * time.Second) // other conditions linger once they have been logged
		must(s.t, r.end(0))
		must(s.t, r.step(r.await))
		time.Sleep(time.Second / 2) // until the next check
		s.ask(s.Members[5], "stats health\n", "restoring", 0)
		s.wantRestored(firstBackup, nil)
	})
	runScript(t, "survives faults", func(s script) {
		launched := s.launchEmpty(0, 1)
		clients := s.startSurvivors(secondBackup)
		interrupted := s.newRestoreRun(firstBackup).begin(s.Members[5])
		s.adopt(launched)
		must(s.t, interrupted.send(interrupted.blocks[:2]...))
		s.restoringLeader(0).Kill()
		s.Members[4].SetSyncTime(100 * time.Millisecond)
		must(s.t, interrupted.send(interrupted.blocks[2:]...))
		s.Members[4].SetSyncTime(clustertest.UsualSyncTime)
		s.restartAll()
		s.wantError(interrupted.send(interrupted.blocks[0]), "the node has restarted")

		joiner := s.Add()
		joiner.Shard = 1
		joiner.Start()
		joiner.Kill()
		disk, err := storage.Open(joiner.StorageOptions())
		must(s.t, err)
		if !disk.Identity().Restoring {
			s.t.Error("the new node would be ready until it has a catalog")
		}
		must(s.t, disk.Close())
		joiner.Start()
		s.restoringLeader(1)
		clients.try(s.t.Context(), joiner.Config.Memcache[0], "get first1\r\n")
		r := s.newRestoreRun(secondBackup).begin(joiner)
		silent := s.restoringLeader(1)
		s.Net.Isolate(silent.Host)
		must(s.t, r.send(r.blocks...))
		s.restoringLeader(0).PowerOff()
		time.Sleep(5 * time.Second)

		clients.mayBeServed.Store(true)
		must(s.t, r.end(0))
		s.awaitReady(joiner)
		s.Net.Heal()
		s.awaitReady(silent)
		s.restartAll()
		for i := range 6 {
			before := clients.acknowledged(i)
			testutil.Eventually(s.t, "a node serves", func() bool { return clients.acknowledged(i) > before })
		}
		must(s.t, r.step(r.await))
		clients.stop()
		s.wantRestored(secondBackup, clients.writes)
	})
	runScript(t, "survives a recovery", func(s script) {
		s.startRestore(firstBackup, 0)
		survivor := s.restoringLeader(0)
		for _, m := range s.Members {
			m.Kill()
		}
		recovered, err := storage.Recover(survivor.StorageOptions(), "")
		must(s.t, err)
		if !recovered.Identity.Restoring {
			s.t.Error("the recovered node would be ready under a catalog that precedes the first attempt")
		}
		survivor.Start()
		testutil.Eventually(s.t, "the node leads", func() bool { return new(survivor.Status()).ReadyForRestore() })
		if survivor.NotReady() == "" {
			s.t.Error("the recovered node is ready")
		}
	})
	runScript(t, "does not return", func(s script) {
		s.startRestore(firstBackup, 0).finish()
		s.AddShard(1, 3)
		s.AwaitBalance()
		s.restartAll()
		s.AwaitBalance()
		s.wantRestored(firstBackup, nil)
	})
}

func TestRestoreAttempts(t *testing.T) {
	t.Parallel()
	runScript(t, "do not mix", func(s script) {
		first := s.startRestore(firstBackup, 0, 1)
		must(s.t, first.send(first.blocks...))
		second, late := s.newRestoreRun(secondBackup).begin(s.Members[0]), s.newRestoreRun(firstBackup)
		must(s.t, late.step(late.Found))
		wantSuperseded := func() {
			_, err := second.via.BeginRestore(s.t.Context(), *first.Restore)
			for i, err := range []error{
				err, first.send(first.blocks[0]), first.send(first.blocks[len(first.blocks)-1]), first.end(0),
				clustertest.Upload(s.t.Context(), second.via, first.begun, first.blocks[0]),
			} {
				if !errors.Is(err, shardcore.ErrSuperseded) { // otherwise the command advises a repetition
					s.t.Fatalf("call %d gets %v", i, err)
				}
			}
		}
		wantSuperseded()
		second.finish()
		wantSuperseded()

		must(s.t, second.end(1)) // a repetition changes nothing
		s.wantError(second.send(second.blocks[0]), "not being restored")
		s.wantError(late.step(late.BeginLoad), "not being restored")
		if err := late.step(s.newRestoreRun(firstBackup).Found); !errors.As(err, new(*admin.MemberError)) {
			s.t.Errorf("another command gets %v", err)
		}
		s.wantRestored(secondBackup, nil)
	})
	runScript(t, "never empty an ordinary cluster", func(s script) {
		launched := s.launchEmpty(0, 1)
		r := s.newRestoreRun(firstBackup)
		backup := r.Restore
		r.Restore = nil
		must(s.t, r.step(r.Found))
		must(s.t, r.step(r.await))
		s.adopt(launched)
		s.fill(s.Leader(), "k", 1, 1)
		r.Restore = backup
		if err := r.step(r.BeginLoad); !errors.Is(err, shardcore.ErrNotRestoring) {
			s.t.Errorf("got %v", err)
		}
		s.wantError(r.end(1), "another restore")
		s.ask(s.Leader(), "get k0\n", "VALUE", 1)
	})
	runScript(t, "send a message once", func(s script) {
		r := s.startRestore(firstBackup, 0, 1)
		s.Net.Cut(s.restoringLeader(0).Host, s.Members[5].Host) // the reply is lost
		time.AfterFunc(3*time.Second, s.Net.Heal)
		last := len(r.blocks) - 1
		must(s.t, r.send(r.blocks[last]))
		r.blocks = r.blocks[:last]
		r.finish()
		s.wantRestored(firstBackup, nil)
	})
	runScript(t, "take over from a command that has only founded", func(s script) {
		launched := s.launchEmpty(0, 1)
		killed := s.newRestoreRun(firstBackup)
		must(s.t, killed.step(killed.Found))
		r := s.newRestoreRun(secondBackup)
		r.Nodes = r.Nodes[:1]
		r.begin(s.Members[5]).finish()
		s.adopt(launched)
		s.wantRestored(secondBackup, nil)
	})
	runScript(t, "keep a delayed flush", func(s script) {
		r := s.startRestore(firstBackup, 0, 1)
		must(s.t, r.send(r.blocks...))
		must(s.t, r.end(time.Now().Add(10*time.Second).UnixMilli()))
		must(s.t, r.step(r.await))
		s.wantRestored(firstBackup, nil)
		time.Sleep(10 * time.Second)
		s.wantRestored(madeBackup{}, nil)
	})
	runScript(t, "perform an overdue flush", func(s script) {
		r := s.startRestore(firstBackup, 0)
		must(s.t, r.send(r.blocks...))
		must(s.t, r.end(1))
		must(s.t, r.step(r.await))
		s.fill(s.Leader(), "k", 1, 1)
		s.ask(s.Leader(), "get first1 k0\n", "VALUE", 1)
	})
	runScript(t, "refuse bad callers", func(s script) {
		r := s.startRestore(firstBackup, 0)
		stranger := admin.Client{Addr: r.via.Addr, Key: s.NewCluster(s.t).Key}
		_, err := stranger.BeginRestore(s.t.Context(), *r.Restore)
		s.wantError(err, "key")
		s.wantError(r.send([]byte("nonsense")), store.ErrRecord.Error())
		s.wantError(r.send(make([]byte, 4<<20)), "too large")

		// A caller that has stalled delays no other.
		stalled, err := network.Default.Dial(s.t.Context(), r.via.Addr)
		must(s.t, err)
		defer stalled.Close()
		s.newRestoreRun(secondBackup).begin(s.Members[2]).finish()
		s.wantRestored(secondBackup, nil)
	})
}

func TestRestoreThatDoesNotFit(t *testing.T) {
	t.Parallel()
	runScript(t, "needs another shard", func(s script) {
		s.Adjust = func(config *weensydb.Config) { config.Memory, config.MaxItemSize = smallMemory, 2<<20 }
		launched := s.launchEmpty(0)
		large := madeBackup{name: "large", items: 360, size: 20_000, messages: 2}
		r := s.newRestoreRun(large)
		s.wantError(r.step(r.Found), "add a shard")
		r.Restore.Bytes, r.Restore.Largest = 0, 2<<20+1
		s.wantError(r.step(r.Found), "--max-item-size")
		_, err := s.Members[0].Admin().Status(s.t.Context())
		s.wantError(err, "not a member")

		r.Restore.Largest = 0 // so only the load finds out
		s.wantError(r.begin(s.Members[0]).send(r.blocks...), "out of memory")
		s.adopt(launched)
		smaller := s.newRestoreRun(madeBackup{name: "smaller", items: 200, size: 20_000}).begin(s.Members[1])
		must(s.t, smaller.send(smaller.blocks...))

		launched = s.launchEmpty(1)
		s.newRestoreRun(large).begin(s.Members[3]).finish()
		s.adopt(launched)
		s.wantRestored(large, nil)
	})
}

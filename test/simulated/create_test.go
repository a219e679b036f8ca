package simulated

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

var oneShard, twoShards = []int{3}, []int{3, 3}

func TestCreate(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		sizes          []int
		shards, voters int
	}{{[]int{4}, 0, 3}, {[]int{5}, 0, 5}, {twoShards, 2, 6}} {
		runSlowFleet(t, fmt.Sprint("shards of ", test.sizes), test.shards > 0, test.sizes, func(f *fleet) {
			f.launch(f.Members...)
			for _, m := range f.Members {
				f.awaitReason(m, "'weensydb cluster create' only if this is a new cluster")
			}
			status := f.finish(f.beginCreation(f.Members[len(f.Members)-1], time.Minute))
			voters := slices.DeleteFunc(status.Nodes, func(n admin.NodeStatus) bool { return !n.Voter })
			if len(status.Shards) != test.shards || len(voters) != test.voters {
				f.t.Errorf("the cluster has %d shards and %d voters", len(status.Shards), len(voters))
			}
			f.beginCreation(f.Members[0], time.Minute).wantError("is a member of cluster " + status.Cluster)
		})
	}
	runFleet(t, "a name for all nodes", oneShard, func(f *fleet) {
		name := f.Net.SetName("all", f.Members[0].Host, f.Members[1].Host, f.Members[2].Host)
		for _, m := range f.Members {
			m.Join = []string{name + ":6164"}
		}
		f.launch(f.Members...)
		f.create()
	})
	runSlowFleet(t, "late and slow nodes", false, twoShards, func(f *fleet) {
		late, silent := f.Members[1], f.Members[5]
		f.Members[2].SetExactSyncTime(300 * time.Millisecond)
		f.Members[4].Host.SetRemoteness(50 * time.Millisecond)
		f.launch(silent)
		f.powerOff(silent)
		f.launch(f.Members[0], f.Members[2], f.Members[3], f.Members[4])
		f.beginCreation(f.Members[0], 5*time.Second).wantError("answer from "+late.Peer, "answer from "+silent.Peer)
		c := f.beginCreation(f.Members[0], time.Minute)
		f.launch(late)
		f.wantNoCluster(f.Members[:5]...)
		f.launch(silent)
		f.finish(c)
	})
	runFleet(t, "two at once", oneShard, func(f *fleet) {
		f.launch(f.Members...)
		f.holdUpFounding()
		first, second := f.beginCreation(f.Members[0], time.Minute), f.beginCreation(f.Members[2], time.Minute)
		time.Sleep(3 * time.Second) // virtual; both have asked for permits
		f.Net.Heal()
		if first.running.Wait(); first.err != nil {
			first, second = second, first
		}
		f.finish(first)
		second.wantError("is a member of cluster " + first.status.Cluster)
	})
}

// holdUpFounding keeps the founders from agreeing until the network heals. The command reaches them all.
func (f *fleet) holdUpFounding() { f.Net.Cut(f.Members[0].Host, f.Members[1].Host) }

// beginStuckCreation returns when the nodes have their permits, but cannot use them yet.
func (f *fleet) beginStuckCreation() *creation {
	f.t.Helper()
	f.holdUpFounding()
	f.launch(f.Members...)
	c := f.beginCreation(f.Members[0], time.Minute)
	c.awaitReason("it is waiting for an answer from " + f.Members[1].Peer)
	return c
}

func TestInterruptedCreate(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	runFleet(t, "a node restarts", oneShard, func(f *fleet) {
		c := f.beginStuckCreation()
		f.powerOff(f.Members[2])
		f.Net.Heal()
		f.launch(f.Members[2])
		f.finish(c)
	})
	runFleet(t, "the command ends before the founding", oneShard, func(f *fleet) {
		c := f.beginStuckCreation()
		time.Sleep(500 * time.Millisecond) // virtual; the nodes are in the middle of renewals
		c.interrupt()
		c.wantError("waiting for")
		time.Sleep(100 * time.Millisecond) // virtual; they have seen the connections close
		f.Net.Heal()
		f.wantNoCluster(f.Members...)
		f.create()
	})
	runFleet(t, "the command ends after the first founder", twoShards, func(f *fleet) {
		f.Members[1].SetExactSyncTime(200 * time.Millisecond)
		f.launch(f.Members...)
		c := f.beginCreation(f.Members[0], time.Minute)
		f.awaitReason(f.Members[0], "")
		c.interrupt()
		c.wantError("waiting for")
		f.powerOff(f.Members[1])
		f.beginCreation(f.Members[0], time.Minute).wantError("is a member")
		f.Members[1].SetSyncTime(clustertest.UsualSyncTime)
		f.launch(f.Members[1])
		f.admit(f.Members...)
		f.AwaitVoters(6)
		f.AwaitBalance()
		f.wantOneDatabase()
	})
	runFleet(t, "the disk of an older cluster returns", oneShard, func(f *fleet) {
		c := f.beginStuckCreation()
		old := f.Members[2]
		f.powerOff(old)
		old.ReplaceDisk()
		old.Init()
		old.Start()
		c.wantError("is a member")
	})
}

func TestCreateRefuses(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	type members = []*clustertest.Member
	for _, test := range []struct {
		want   string
		sizes  []int
		change func(members)
	}{
		{"shard 0 has 2 nodes", []int{2}, nil},
		{"shard 0 has 10 nodes", []int{10}, nil},
		{"none of the nodes is in shard 0", []int{0, 3}, nil},
		{"shard 1 has 2 nodes, but each shard needs 3 to 9", []int{3, 2}, nil},
		{"the same --max-item-size", twoShards, func(m members) { m[5].Config.MaxItemSize = 1 << 20 }},
		{"the same --evict", twoShards, func(m members) { m[5].Config.Evict = weensydb.EvictAny }},
		{"needs --enable-shards", twoShards, func(m members) { m[4].EnableShards = false }},
		{"has --auth-file", twoShards, func(m members) { m[4].Config.Security = withUsers(t) }},
		{"both advertise", twoShards, func(m members) { m[4].Advertise = m[3].Peer }},
		{"where another node answers", oneShard, func(m members) {
			m[0].Advertise, m[1].Advertise = m[1].Peer, m[0].Peer
		}},
		{"it must list all nodes of that shard", oneShard, func(m members) { m[1].Join = m[1].Join[:2] }},
		{"lists no node of shard 0", twoShards, func(m members) { m[4].Join = m[4].Join[3:] }},
	} {
		runFleet(t, test.want, test.sizes, func(f *fleet) {
			if test.change != nil {
				test.change(f.Members)
			}
			f.launch(f.Members...)
			c := f.beginCreation(f.Members[0], 10*time.Second)
			if c.wantError(test.want); errors.Is(c.err, context.DeadlineExceeded) {
				f.t.Error("the command has waited for its timeout")
			}
			f.wantPermit(f.Members[0], f.permitFor(f.Members[0]), "") // it has none yet
		})
	}
	runFleet(t, "a copied directory", oneShard, func(f *fleet) {
		f.launch(f.Members[0])
		f.awaitReason(f.Members[0], "an answer from")
		f.Members[1].CopyDisk(f.Members[0])
		f.launch(f.Members[1:]...)
		f.beginCreation(f.Members[0], 10*time.Second).wantError("its own empty directory")
	})
}

func withUsers(t *testing.T) *weensydb.Security {
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: testutil.TempFile(t, "nobody - read *\n")})
	must(t, err)
	return security
}

// erase restarts members with empty disks.
func (f *fleet) erase(members ...*clustertest.Member) {
	f.powerOff(members...)
	for _, m := range members {
		m.ReplaceDisk()
	}
	f.launch(members...)
}

func TestErasedNodesFoundNothing(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	runFleet(t, "shard 0, and then all", twoShards, func(f *fleet) {
		f.launch(f.Members...)
		f.create()
		first, second := f.Members[:3], f.Members[3:]
		lost := f.KeyOn(0, "key")
		f.powerOff(second...)
		f.erase(first...)
		f.wantNoCluster(first...)
		f.beginCreation(first[0], 3*time.Second).wantError("answer from " + second[0].Peer)

		for _, m := range second {
			m.Start()
		}
		f.awaitReason(first[0], "shard abandon")
		f.beginCreation(first[0], time.Minute).wantError("is a member", "(shard 1)")
		f.wantNoCluster(first...)
		f.ask(second[0], "get "+lost+"\n", "END", 0)

		f.erase(second...)
		f.wantNoCluster(f.Members...)
	})
	// Only the calls of shard 1 show here that it exists.
	runFleet(t, "shard 1 is not listed", twoShards, func(f *fleet) {
		f.launch(f.Members...)
		f.create()
		first := f.Members[:3]
		for _, m := range first {
			m.Join = m.Join[:3]
		}
		f.erase(first...)
		f.wantNoCluster(first...)
		f.beginCreation(first[0], 3*time.Second).wantError("shard abandon")
	})
}

// A permitReply has the fields of an empty node's answer that concern a permit.
type permitReply struct {
	Error     string
	Permitted bool
	Candidate struct{ Instance uint64 }
}

func (f *fleet) call(key *transport.Key, m *clustertest.Member, request string) (reply permitReply, err error) {
	answer, err := transport.Dialer{Key: key}.Call(f.t.Context(), m.Peer, 0, []byte(request))
	if err != nil {
		return reply, err
	}
	return reply, json.Unmarshal(answer, &reply)
}

// permitFor returns a valid request for the running process of a node.
func (f *fleet) permitFor(m *clustertest.Member) string {
	f.t.Helper()
	f.awaitReason(m, "waiting")
	reply, err := f.call(f.Key, m, "{}")
	must(f.t, err)
	return fmt.Sprintf(`{"permit":{"instance":%d,"renew":false,"settings":{"voters":3,"max_item_size":%d,"permit":7}}}`,
		reply.Candidate.Instance, m.Config.MaxItemSize)
}

// wantPermit sends a request, which the node must accept if refusal is "".
func (f *fleet) wantPermit(m *clustertest.Member, request, refusal string) {
	f.t.Helper()
	reply, err := f.call(f.Key, m, request)
	if err != nil || reply.Permitted != (refusal == "") || !strings.Contains(reply.Error, refusal) {
		f.t.Fatalf("%.200s: got %+v and %v, want the refusal %q", request, reply, err, refusal)
	}
}

func TestPermit(t *testing.T) {
	t.Parallel()
	runFleet(t, "it expires if the command vanishes", oneShard, func(f *fleet) {
		f.holdUpFounding()
		f.launch(f.Members...)
		for _, m := range f.Members {
			f.wantPermit(m, f.permitFor(m), "")
			f.wantPermit(m, f.permitFor(m), "in progress")
		}
		time.Sleep(10 * time.Second) // virtual; its lifetime
		f.Net.Heal()
		f.wantNoCluster(f.Members...)
		f.wantPermit(f.Members[0], strings.Replace(f.permitFor(f.Members[0]), "false", "true", 1), "expired")
		f.create()
	})
	runFleet(t, "it is for one process", oneShard, func(f *fleet) {
		m := f.Members[0]
		f.launch(f.Members...)
		request := f.permitFor(m)
		for _, m := range f.Members[1:] {
			f.wantPermit(m, f.permitFor(m), "")
		}
		f.powerOff(m)
		f.launch(m)
		f.awaitReason(m, "waiting")
		f.wantPermit(m, request, "restarted")
		f.wantNoCluster(f.Members...)
	})
	runFleet(t, "bad callers", oneShard, func(f *fleet) {
		m := f.Members[0]
		f.launch(f.Members...)
		request := f.permitFor(m)
		for _, change := range [][2]string{
			{`"voters":3`, `"voters":1`}, {`"permit":7`, `"permit":0`}, {`size":`, `size":1`},
		} {
			f.wantPermit(m, strings.Replace(request, change[0], change[1], 1), "invalid settings")
		}
		f.wantPermit(m, request[:len(request)-1], "not a member")
		f.wantPermit(m, strings.Repeat("[", 1<<20), "not a member") // the largest call
		if _, err := f.call(f.Key, m, request+strings.Repeat(" ", 1<<20)); err == nil {
			f.t.Error("an oversized request was answered")
		}

		otherKey, err := transport.CreateKey(filepath.Join(f.t.TempDir(), "key"))
		must(f.t, err)
		if _, err := f.call(otherKey, m, request); !errors.As(err, new(*transport.Refusal)) {
			f.t.Errorf("a caller with another key gets %v", err)
		}
		command := admin.Creation{Nodes: f.addresses(), Key: otherKey}
		if err := command.Found(f.t.Context()); !strings.Contains(fmt.Sprint(err), "wrong cluster key") {
			f.t.Errorf("the command with another key ends with %v", err)
		}
		for range 20 { // these stall, while the command runs
			conn, err := network.Default.Dial(f.t.Context(), m.Peer)
			must(f.t, err)
			defer conn.Close()
		}
		f.wantPermit(m, "{}", "not a member")
		f.create()
		if reply, err := f.call(f.Key, m, request); err != nil || reply.Permitted {
			f.t.Errorf("a member replies %+v, %v", reply, err)
		}
	})
	runFleet(t, "a node cannot store its pledge", oneShard, func(f *fleet) {
		m := f.Members[2]
		f.launch(f.Members...)
		f.awaitReason(m, "cluster create")
		m.SetDiskFault(func(_, _ string) error { return syscall.ENOSPC })
		f.beginCreation(f.Members[0], 10*time.Second).wantError(m.Peer)
		f.wantNoCluster(f.Members[:2]...)
	})
}

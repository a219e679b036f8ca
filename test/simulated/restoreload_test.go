//go:build integration

package simulated

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/client"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// backupNumbers is where the counters continue after a madeBackup.
const backupNumbers = 1 << 40

// A madeBackup has items whose values are its name, padded to a size, and messages in the mailbox "jobs".
type madeBackup struct {
	name                  string
	items, size, messages int
}

func (b madeBackup) key(i int) string  { return fmt.Sprint(b.name, i) }
func (b madeBackup) value() string     { return b.name + strings.Repeat("v", b.size) }
func (b madeBackup) body(i int) string { return fmt.Sprint(b.name, " ", i) }

// read returns what the first pass over the backup finds, and its blocks. The last block has the messages.
func (b madeBackup) read() (found *admin.BackupSummary, blocks [][]byte) {
	found = &admin.BackupSummary{After: store.Numbers{Position: backupNumbers, NextID: backupNumbers}}
	var block []byte
	for i := range b.items {
		e := store.Annotation(b.key(i), []byte(b.value()))
		e.Kind, e.FreshCAS, e.Item.ID = store.Put, true, uint64(i+1)
		found.AddItem(&e)
		block = store.AppendItem(block, 7, &store.Record{Effects: []store.Effect{e}})
		if i%10 == 9 || i == b.items-1 {
			blocks, block = append(blocks, block), nil
		}
	}
	for i := range b.messages {
		e := &lock.Effect{Kind: lock.Sent, Names: []string{"jobs"}, Body: []byte(b.body(i))}
		found.AddMessage(e.Body)
		block = store.AppendItem(block, 0, &store.Record{Effects: []store.Effect{{Lock: e}}})
	}
	return found, append(blocks, block)
}

// A restoreRun takes the steps of "weensydb cluster create --restore".
type restoreRun struct {
	script
	*admin.Creation
	blocks [][]byte
	via    admin.Client
	begun  admin.Begun
}

// launchEmpty starts the nodes of new shards, each of three. They wait for a cluster.
func (s script) launchEmpty(shards ...int) map[*clustertest.Member]*clustertest.Process {
	before := len(s.Members)
	for _, id := range shards {
		for range 3 {
			m := s.Add()
			m.Shard, m.EnableShards = id, id != 0
		}
	}
	launched := map[*clustertest.Member]*clustertest.Process{}
	for _, m := range s.Members[before:] {
		m.Join = s.peers()
		p := m.Launch(s.Key)
		launched[m] = p
		s.t.Cleanup(func() { // after a failure, it may not have been adopted
			if node, err := p.Wait(); err == nil {
				node.Abandon()
			}
		})
	}
	return launched
}

func (s script) peers() (addresses []string) {
	for _, m := range s.Members {
		addresses = append(addresses, m.Peer)
	}
	return addresses
}

// adopt waits until launched nodes are members.
func (s script) adopt(launched map[*clustertest.Member]*clustertest.Process) {
	for m, p := range launched {
		node, err := p.Wait()
		must(s.t, err)
		m.Node = node
	}
}

func (s script) newRestoreRun(b madeBackup) *restoreRun {
	r := &restoreRun{script: s, Creation: &admin.Creation{Nodes: s.peers(), Key: s.Key}}
	r.Restore, r.blocks = b.read()
	return r
}

// step runs do with the timeout of the command.
func (r *restoreRun) step(do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(r.t.Context(), 2*time.Minute)
	defer cancel()
	return do(ctx)
}

func (r *restoreRun) await(ctx context.Context) error {
	_, err := r.Await(ctx)
	return err
}

// begin takes the steps before the first block, which goes through a member.
func (r *restoreRun) begin(via *clustertest.Member) *restoreRun {
	r.t.Helper()
	for _, do := range []func(context.Context) error{r.Found, r.BeginLoad, r.await} {
		must(r.t, r.step(do))
	}
	r.via = via.Admin()
	begun, err := r.via.BeginRestore(r.t.Context(), *r.Restore)
	must(r.t, err)
	r.begun = begun
	return r
}

func (r *restoreRun) send(blocks ...[]byte) error {
	return clustertest.Upload(r.t.Context(), r.via, r.begun, blocks...)
}

func (r *restoreRun) end(flushDue int64) error {
	return r.step(func(ctx context.Context) error { return r.EndLoad(ctx, flushDue) })
}

// finish loads all blocks, and returns when every node serves clients.
func (r *restoreRun) finish() {
	r.t.Helper()
	must(r.t, r.send(r.blocks...))
	must(r.t, r.end(0))
	must(r.t, r.step(r.await))
}

// Survivors are clients that keep trying every node.
type survivors struct {
	script
	mayBeServed atomic.Bool
	stop        func()

	mu     sync.Mutex // guards writes
	writes map[string]bool
}

// startSurvivors reads a key that the complete backup has, and writes new ones. Each write is true once acknowledged.
func (s script) startSurvivors(b madeBackup) *survivors {
	v := &survivors{script: s, writes: map[string]bool{}}
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	v.stop = func() { cancel(); running.Wait() }
	s.t.Cleanup(v.stop)
	for n, m := range s.Members {
		running.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				v.read(ctx, m.Config.Memcache[0], b, i)
				v.write(ctx, m.Config.Memcache[0], fmt.Sprintf("w%d-%d", n, i))
				time.Sleep(200 * time.Millisecond)
			}
		})
	}
	return v
}

// try returns the first line of the reply, or "" for a refusal.
func (v *survivors) try(ctx context.Context, addr, request string) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	conn, err := network.Default.Dial(ctx, addr)
	if err != nil {
		return ""
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Second))
	fmt.Fprint(conn, request)
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil || strings.HasPrefix(line, "SERVER_ERROR ") {
		return ""
	}
	if !v.mayBeServed.Load() {
		v.t.Errorf("during the restore, %s answers %q with %q", addr, request, line)
	}
	return line
}

func (v *survivors) read(ctx context.Context, addr string, b madeBackup, i int) {
	key := b.key(i % b.items)
	if line := v.try(ctx, addr, "get "+key+"\r\n"); line != "" && !strings.HasPrefix(line, "VALUE "+key) {
		v.t.Errorf("%s answers a get of %s with %q", addr, key, line)
	}
}

func (v *survivors) write(ctx context.Context, addr, key string) {
	line := v.try(ctx, addr, "set "+key+" 0 0 1\r\nw\r\n")
	v.mu.Lock()
	defer v.mu.Unlock()
	v.writes[key] = line == "STORED\r\n"
}

// acknowledged counts the writes through the member with an index.
func (v *survivors) acknowledged(member int) (count int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for key, acknowledged := range v.writes {
		if acknowledged && strings.HasPrefix(key, fmt.Sprintf("w%d-", member)) {
			count++
		}
	}
	return count
}

// wantRestored checks that the cluster has the backup, the acknowledged writes, and perhaps other writes.
func (s script) wantRestored(b madeBackup, writes map[string]bool) {
	s.t.Helper()
	cl := dbtest.Connect(s.t, client.Config{Addr: s.Leader().Config.Weensy[0]})
	defer cl.Close()
	missing := map[string]string{}
	for i := range b.items {
		missing[b.key(i)] = b.value()
	}
	for key, acknowledged := range writes {
		if acknowledged {
			missing[key] = "w"
		}
	}
	for item, err := range cl.All(s.t.Context(), "") {
		must(s.t, err)
		if _, written := writes[item.Key]; !written && missing[item.Key] != string(item.Value) {
			s.t.Fatalf("the cluster has %s with %.20q", item.Key, item.Value)
		}
		delete(missing, item.Key)
	}
	if len(missing) > 0 {
		s.t.Fatalf("the cluster lacks %.300s", fmt.Sprint(slices.Sorted(maps.Keys(missing))))
	}
	if got := s.Leader().Counters().Table.Locks.Messages; got != b.messages {
		s.t.Fatalf("the cluster has %d messages, want %d", got, b.messages)
	}
	for i := range b.messages {
		message, err := cl.Mailbox("jobs").Receive(s.t.Context())
		if err != nil || string(message) != b.body(i) {
			s.t.Fatalf("message %d is %q with %v", i, message, err)
		}
	}
	grant, err := cl.Mutex("fenced").Lock(s.t.Context())
	must(s.t, err)
	if grant.Fence() <= backupNumbers {
		s.t.Errorf("the first fencing token is %d", grant.Fence())
	}
	must(s.t, grant.Unlock(s.t.Context()))
}

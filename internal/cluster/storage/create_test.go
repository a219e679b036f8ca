package storage

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"weensydb/internal/backend/config"
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/cluster/group"
	"weensydb/internal/engine"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

func testOptions(d *sim.Disk) Options {
	return Options{FS: d, Memory: 16 << 20, sizes: &tiny}
}

// atEveryCrash runs an operation on a new disk with a crash or a kill at each of its steps in
// turn, and then undisturbed. check gets what is left, and whether the operation succeeded.
func atEveryCrash(t *testing.T, prepare func(*sim.Disk) *sim.Disk, run func(*sim.Disk) error, check func(d *sim.Disk, done bool)) {
	seed, stride := testutil.Seed(t), 1
	if testing.Short() || lockcheck.Enabled {
		stride = 11
	}
	for step, crashed := 0, true; crashed; step += stride {
		d := prepare(sim.NewDisk(seed + uint64(step)))
		d.CrashAfter(step)
		err := run(d)
		if crashed = d.Crashed(); !crashed {
			must(t, err)
		}
		if (seed+uint64(step))%4 == 0 {
			check(d.Kill(), err == nil)
		} else {
			check(d.Crash(), err == nil)
		}
	}
}

func unchanged(d *sim.Disk) *sim.Disk { return d }

func TestCreateCrashes(t *testing.T) {
	t.Parallel()
	create := func(d *sim.Disk) error {
		s, err := Create(testOptions(d), testIdentity)
		if err != nil {
			return err
		}
		return s.Close()
	}
	atEveryCrash(t, unchanged, create, func(d *sim.Disk, done bool) {
		s, err := Open(testOptions(d))
		if err == ErrEmpty && !done {
			s, err = Create(testOptions(d), testIdentity)
		}
		must(t, err)
		defer s.Close()
		state, conf, _ := s.InitialState()
		if last, _ := s.LastIndex(); s.Identity() != testIdentity || last != 0 || state.GetTerm() != 0 || len(conf.GetVoters()) > 0 {
			t.Fatalf("%+v has %v, %v and entries up to %d", s.Identity(), state, conf, last)
		}
	})
}

func openSingle(d *sim.Disk) (*engine.Local, error) {
	return engine.Open(engine.Config{Resolved: config.Settings{
		Memory: 16 << 20, MaxItemSize: 1 << 20, Logger: slog.New(slog.DiscardHandler),
		Now: func() time.Time { return time.UnixMilli(1000) }, Elapsed: func() time.Duration { return 0 },
	}.Resolve()}, wal.Options{FS: d, SegmentSize: 4 << 10})
}

// singleNode stores the keys a and b, with a snapshot between them, and crashes or stops.
func singleNode(t *testing.T, d *sim.Disk, value []byte, crash bool) *sim.Disk {
	l, err := openSingle(d)
	must(t, err)
	l.Start()
	for _, key := range []string{"a", "b"} {
		if key == "b" {
			must(t, l.TakeSnapshot(t.Context()))
		}
		var res store.Result
		if l.Execute(&store.Request{Op: store.Set, Key: []byte(key), Value: value}, &res, nil); res.Status != store.OK {
			t.Fatal(res.Status)
		}
		testutil.Eventually(t, "the item is durable", func() bool { return l.Stable() >= res.Position })
	}
	if crash {
		defer l.Close()
		return d.Crash()
	}
	must(t, l.Close())
	return d
}

type token struct{ id, cas uint64 }

var singleNodeItems = map[string]token{"a": {1, 1}, "b": {2, 2}}

// contents returns the checkpoint and the items of a member's snapshot.
func contents(t *testing.T, d *sim.Disk) (group.Identity, group.Checkpoint, map[string]token) {
	t.Helper()
	s, err := Open(testOptions(d))
	must(t, err)
	defer s.Close()
	snapshot, c, err := s.OpenSnapshot()
	must(t, err)
	defer snapshot.Close()
	if last, _ := s.LastIndex(); last != c.Cursor.Index {
		t.Fatalf("entries up to %d follow the snapshot at %d", last, c.Cursor.Index)
	}
	items := map[string]token{}
	must(t, snapshot.Blocks(1, func(block []byte) error {
		return store.Items(block, func(position uint64, b []byte) error {
			r, err := store.ParseRecord(b)
			if err == nil {
				items[string(r.Effects[0].Key)] = token{r.Effects[0].Item.ID, position}
			}
			return err
		})
	}))
	return s.Identity(), c, items
}

func initialize(d *sim.Disk) error {
	_, err := Init(testOptions(d), "a:1")
	return err
}

func TestInitCrashes(t *testing.T) {
	for name, test := range map[string]struct {
		prepare        func(t *testing.T, d *sim.Disk) *sim.Disk
		items          map[string]token
		before         error
		position, next uint64 // at least
	}{
		"empty":   {func(_ *testing.T, d *sim.Disk) *sim.Disk { return d }, map[string]token{}, ErrEmpty, 0, 1},
		"stopped": {func(t *testing.T, d *sim.Disk) *sim.Disk { return singleNode(t, d, nil, false) }, singleNodeItems, ErrSingleNode, 2, 3},
		"crashed": {func(t *testing.T, d *sim.Disk) *sim.Disk { return singleNode(t, d, nil, true) }, singleNodeItems, ErrSingleNode, 1 << 20, 1<<20 + 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			atEveryCrash(t, func(d *sim.Disk) *sim.Disk { return test.prepare(t, d) }, initialize, func(d *sim.Disk, done bool) {
				o := testOptions(d)
				if _, err := o.probe(); err == test.before && !done {
					if err == ErrSingleNode {
						l, err := openSingle(d)
						must(t, err)
						must(t, l.Close())
					}
					must(t, initialize(d))
				}
				if _, err := openSingle(d); !errors.Is(err, wal.ErrMember) {
					t.Fatal("a single node opens the directory:", err)
				}
				if err := initialize(d); err != ErrMember {
					t.Fatal("a second Init:", err)
				}
				id, c, items := contents(t, d)
				want := group.Alone(group.Member{ID: 1, Address: "a:1", Memory: 16 << 20, MaxVersion: group.MaxVersion})
				if id.Node != 1 || id.Cluster == 0 || pointOf(&c) != (point{1, 1}) || c.Cursor.Position < test.position || c.Cursor.NextID < test.next ||
					!reflect.DeepEqual(c.Membership, want) || !reflect.DeepEqual(items, test.items) {
					t.Fatalf("%+v has %v at %+v", id, items, c)
				}
			})
		})
	}
}

func TestInitKeepsSavedClock(t *testing.T) {
	d := singleNode(t, sim.NewDisk(1), nil, false)
	log, err := wal.Open(wal.Options{FS: d, SegmentSize: 4 << 10})
	must(t, err)
	log.SaveTime(5000)
	must(t, log.Close())
	must(t, initialize(d))
	if _, c, _ := contents(t, d); c.Cursor.Clock != 5000 || c.Image.Clock != 5000 {
		t.Errorf("%+v", c)
	}
}

func TestInitRefusesLargerItems(t *testing.T) {
	o := testOptions(singleNode(t, sim.NewDisk(1), make([]byte, 1500), false))
	o.MaxItemSize = 1 << 10
	if _, err := Init(o, "a:1"); err == nil || !strings.Contains(err.Error(), "raise the max item size") {
		t.Error(err)
	}
	if _, err := Open(o); err != ErrSingleNode {
		t.Error("Open:", err)
	}
	if _, err := Create(o, testIdentity); err != ErrSingleNode {
		t.Error("Create:", err)
	}
}

// round returns an entry of term 2 that stores a key with the ID of its position.
func round(index, position uint64, key string) *pb.Entry {
	h := group.Header{Version: group.FirstVersion, First: position, Records: 1, NextID: position + 1, Clock: 7000}
	r := store.Record{Effects: []store.Effect{{Kind: store.Put, Key: []byte(key), Item: store.Item{ID: position}, FreshCAS: true}}}
	return &pb.Entry{Index: &index, Term: new(uint64(2)), Data: group.AppendRecord(h.AppendTo(nil), &r)}
}

func TestRecoverCrashes(t *testing.T) {
	t.Parallel()
	members := group.Alone(group.Member{ID: 4})
	change, err := proto.Marshal(&pb.ConfChangeV2{Context: members.Encode()})
	must(t, err)
	var before group.Identity
	prepare := func(d *sim.Disk) *sim.Disk {
		must(t, initialize(singleNode(t, d, nil, false)))
		s, err := Open(testOptions(d))
		must(t, err)
		before = s.Identity()
		s.Save(group.Write{Number: 1, State: group.HardState{Term: 2, Vote: 3, Commit: 2}, Entries: []*pb.Entry{
			round(2, 3, "committed"),
			{Index: new(uint64(3)), Term: new(uint64(2)), Type: new(pb.EntryConfChangeV2), Data: change},
			round(4, 4, "uncommitted"),
		}})
		must(t, s.Close())
		return d
	}
	run := func(d *sim.Disk) error {
		r, err := Recover(testOptions(d), "")
		if err == nil && (r.Before != before || r.Last.Index != 4 || r.Identity.Node != 5) {
			t.Errorf("%+v", r)
		}
		return err
	}
	atEveryCrash(t, prepare, run, func(d *sim.Disk, done bool) {
		o := testOptions(d)
		if id, _ := o.probe(); id == before && !done {
			must(t, run(d))
		}
		id, c, items := contents(t, d)
		gap := c.Cursor.NextID - 5
		if !isRecoveryGap(gap) || id.Cluster == before.Cluster || id.Node != 5 || id.Address != "a:1" || !reflect.DeepEqual(c.Membership.Voters, []uint64{5}) ||
			c.Cursor != (group.Cursor{Index: 1, Term: 1, Position: max(c.Cursor.Position, 4+gap), NextID: 5 + gap, Clock: 7000}) ||
			!reflect.DeepEqual(items, map[string]token{"a": {1, 1}, "b": {2, 2}, "committed": {3, 3}, "uncommitted": {4, 4}}) {
			t.Fatalf("%+v has %v at %+v", id, items, c)
		}
	})
}

func isRecoveryGap(gap uint64) bool { return 1<<40 <= gap && gap < 11<<40 }

// memberAt returns a member whose snapshot is ahead of its entry, at a position.
func memberAt(t *testing.T, position uint64) *member {
	m := newMember(t, sim.NewDisk(1), testIdentity)
	m.extend(1, 0)
	m.settle()
	c := checkpointAt(1, 1)
	c.Cursor.Position, c.Cursor.NextID, c.Image = 10, 20, store.Image{Position: position, Clock: 3000}
	must(t, m.publish(c))
	return m
}

func TestRecoverCounters(t *testing.T) {
	const position = 1 << 47 // above any that comes from the clock
	m := memberAt(t, position)
	must(t, m.Close())
	o := testOptions(m.disk)
	o.MaxItemSize = 2 << 10
	_, err := Recover(o, "new:1")
	must(t, err)
	if id, c, _ := contents(t, m.disk); !isRecoveryGap(c.Cursor.Position-position) || id.Node != 3 || id.Address != "new:1" || id.MaxItemSize != 2<<10 {
		t.Errorf("%+v at %+v", id, c)
	}

	m = memberAt(t, 1<<48-1<<40)
	must(t, m.Close())
	if _, err := Recover(testOptions(m.disk), ""); err == nil || !strings.Contains(err.Error(), "too few positions") {
		t.Error(err)
	}
}

func TestBackup(t *testing.T) {
	m := memberAt(t, 99)
	b, err := m.OpenBackup()
	must(t, err)
	backup, err := io.ReadAll(b)
	must(t, errors.Join(err, b.Close()))
	d := sim.NewDisk(2)
	info, err := wal.RestoreTo(wal.RestoreOptions{FS: d}, bytes.NewReader(backup))
	must(t, err)
	if b.Size != int64(len(backup)) || b.Position != 99 || backup[8] != 1 || info.Position != 99 || info.Positions != 99 || info.IDs != 20 {
		t.Errorf("%+v of %d bytes was restored as %+v", b, len(backup), info)
	}
	must(t, initialize(d))
	_, c, items := contents(t, d)
	image := m.Newest().Image
	image.Position = c.Cursor.Position // or a backup would be behind the log
	if len(items) != 1 || c.Image != image || c.Cursor.Position < 99+1<<40 || c.Cursor.NextID <= 20+1<<40 {
		t.Errorf("%v at %+v", items, c)
	}

	if _, err := wal.RestoreTo(wal.RestoreOptions{FS: sim.NewDisk(3)}, bytes.NewReader(m.snapshotBytes())); err == nil || !strings.Contains(err.Error(), "not a backup") {
		t.Error("the snapshot of a member was restored:", err)
	}
}

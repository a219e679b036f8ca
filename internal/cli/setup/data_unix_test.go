//go:build unix

package setup

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

const nodeDir = stateDir + "/data"

// serve runs a single server in a directory until the test ends.
func (h *host) serve(dir string) *weensydb.DB {
	config := weensydb.Config{Dir: h.path(dir), Memory: 16 << 20, MaxItemSize: 1 << 10, SegmentSize: 16 << 10}
	return dbtest.Open(h.t, config)
}

// join makes the node a member, whose directory is open until the test ends.
func (h *host) join(shard int) *storage.Storage {
	id := group.Identity{Cluster: 7, Node: 1, Address: h.name + ":6164", MaxItemSize: 1 << 20, Shard: shard}
	s, err := storage.Create(storage.Options{Dir: h.path(nodeDir), LogLimit: 64 << 10}, id)
	must(h.t, err)
	h.t.Cleanup(func() { s.Close() })
	return s
}

// newMember returns db1 as a running member.
func newMember(t *testing.T, description string) (*host, *site) {
	h, s := newHost(t, "db1"), newSite(t)
	h.update(s, description)
	h.join(0)
	return h, s
}

func TestDataOfThePackagesServer(t *testing.T) {
	s, ctx := generated(t, oneShard), t.Context()
	set := func(db *weensydb.DB) error { return db.Set(ctx, "k", []byte("v")) }
	remove := func(db *weensydb.DB) error { return db.Delete(ctx, "k") }
	snapshot := func(db *weensydb.DB) error { return db.Snapshot(ctx) }
	send := func(db *weensydb.DB) error { return db.Mailbox("m").Send(ctx, []byte("v")) }
	sendLater := func(db *weensydb.DB) error { return db.Mailbox("m").SendAfter(ctx, []byte("v"), time.Hour) }
	prepare := func(db *weensydb.DB) error {
		return db.Prepare(ctx, "t", []string{"k"}, func(tx *weensydb.Tx) error { return tx.Set("k", []byte("v")) })
	}
	type history []func(*weensydb.DB) error
	for name, c := range map[string]struct {
		history
		hasData bool
	}{
		"new":                      {nil, false},
		"deleted item":             {history{set, remove}, false},
		"deleted after a snapshot": {history{set, snapshot, remove}, false},
		"item":                     {history{set, remove, set}, true},
		"item in a snapshot":       {history{set, snapshot}, true},
		"message":                  {history{send}, true},
		"message in a snapshot":    {history{send, snapshot}, true},
		"delayed message":          {history{sendLater}, true},
		"prepared transaction":     {history{prepare}, true},
		"prepared in a snapshot":   {history{prepare, snapshot}, true},
	} {
		t.Run(name, func(t *testing.T) {
			node, admin := newHost(t, "db1"), newHost(t, "ops")
			for _, h := range []*host{node, admin} {
				db := h.serve(stateDir)
				for _, step := range c.history {
					must(t, step(db))
				}
			}
			admin.install(s.bundle("ops"), consent{})
			wantEqual(t, "the admin's own server runs", admin.units[serverUnit].active, c.hasData)
			if c.hasData {
				node.refuses(s.bundle("db1"), allConsent, "single server has data in /var/lib/weensydb;")
			} else {
				wantIn(t, node.install(s.bundle("db1"), consent{}), "started the empty node")
			}
		})
	}
}

func TestSingleServerKeepsItsData(t *testing.T) {
	h, s := newHost(t, "db1"), generated(t, single)
	must(t, h.serve(stateDir).Set(t.Context(), "k", nil))
	h.refuses(s.bundle("db1"), allConsent, "data is in /var/lib/weensydb, but", "set dir in [settings]")
	wantIn(t, h.update(s, single+"[settings]\ndir = '/var/lib/weensydb/'"), "restart needed for auth-file, ")
	h.wantControls()
}

// admitsServer runs the drop-in's check for data as systemd would, within the host's root.
func (h *host) admitsServer() bool {
	text := strings.ReplaceAll(h.text(dropInPath(serverUnit)), "\\\n", " ")
	check := regexp.MustCompile(`Environment=(".*")\nExecStartPre=/bin/sh -c '(.*)'`).FindStringSubmatch(text)
	if check == nil {
		return true
	}
	variable, err := strconv.Unquote(strings.ReplaceAll(check[1], "%%", "%"))
	must(h.t, err)
	cmd := exec.Command("sh", "-c", strings.NewReplacer("$$", "$", permitPath, `"$PERMIT"`).Replace(check[2]))
	cmd.Env = append(os.Environ(), strings.Replace(variable, "=", "="+h.root, 1), "PERMIT="+h.path(permitPath))
	return cmd.Run() == nil
}

func TestSingleServerWaitsForItsData(t *testing.T) {
	testutil.NeedTools(t, "sh")
	const dir = stateDir + `/a "b" \ $c %d`
	h, s := newHost(t, "db1"), generated(t, single+"[settings]\ndir = '"+dir+"'")
	wantIn(t, h.install(s.bundle("db1"), consent{}), "has no data, and waits")
	wantEqual(t, "a new machine serves", h.admitsServer(), false)

	admitted, run := false, h.run
	h.run = func(args ...string) (string, error) {
		if slices.Equal(args, []string{"systemctl", "restart", serverUnit}) {
			admitted = h.admitsServer()
		}
		return run(args...)
	}
	h.install(s.bundle("db1"), consent{NewDatabase: true})
	wantEqual(t, "a new database starts", admitted, true)
	must(t, h.serve(dir).Close())
	wantEqual(t, "it starts again", h.admitsServer(), true)

	must(t, os.RemoveAll(h.path(dir)))
	wantEqual(t, "it serves without its disk", h.admitsServer(), false)
	wantIn(t, h.install(s.bundle("db1"), consent{}), "has no data, and waits")
	wantEqual(t, "it serves after an installation", h.admitsServer(), false)
}

func TestSingleServerDoesNotBecomeANode(t *testing.T) {
	h, s := newHost(t, "db1"), generated(t, single)
	wantIn(t, h.install(s.bundle("db1"), consent{NewDatabase: true}), "db1: started the server with a new database")
	h.wantControls("restart weensydb.service")
	db := h.serve(nodeDir)
	wantIn(t, h.update(s, replaced(t, single, "3G", "6G")), "restart needed for memory;") // it may have clients
	s.generate(oneShard)
	h.refuses(s.bundle("db1"), allConsent, "belongs to an empty single server")
	must(t, db.Set(t.Context(), "k", nil))
	h.refuses(s.bundle("db1"), allConsent, "single server has data in /var/lib/weensydb/data;")
}

func TestMemberIsNeverStartedOrRestarted(t *testing.T) {
	h, s := newMember(t, oneShard+shop)
	for _, c := range [][2]string{
		{oneShard + shop, "db1: up to date"},
		{oneShard + shop + blog, "db1: installed\ndb1: added user blog: read,write on all keys"},
		{twoShards + shop + blog, "db1: installed"},
		{twoShards + shop, "db1: installed\ndb1: removed users: blog"},
		{
			replaced(t, twoShards, "3G", "6G") + shop + "[settings]\nthreads = 2",
			"db1: installed\ndb1: restart needed for memory, threads; see \"Restart the nodes\" in docs/maintenance.md",
		},
	} {
		wantEqual(t, "output", h.update(s, c[0]), c[1])
		h.wantControls()
	}
	h.control("restart", serverUnit)
	s.renew()
	wantEqual(t, "after a renewal", h.install(s.bundle("db1"), consent{}), "db1: installed")
	h.wantControls()
	h.units[serverUnit].active = false
	wantIn(t, h.update(s, oneShard), "the server is stopped; start it with")
	h.wantControls()
}

func TestRestartIsNeededUntilItHappens(t *testing.T) {
	const advice = `; see "Restart the nodes" in docs/maintenance.md`
	const threads = "[settings]\nthreads = 2"
	larger := replaced(t, oneShard, "3G", "6G")
	h, s := newMember(t, oneShard)
	for _, c := range [][2]string{
		{larger, "db1: installed\ndb1: restart needed for memory" + advice},
		{larger, "db1: up to date\ndb1: restart needed for memory" + advice},
		{larger + threads, "db1: installed\ndb1: restart needed for memory, threads" + advice},
		{oneShard, "db1: installed"},
		{larger, "db1: installed\ndb1: restart needed for memory" + advice},
	} {
		wantEqual(t, "output", h.update(s, c[0]), c[1])
	}
	h.control("restart", serverUnit)
	wantEqual(t, "after a restart", h.update(s, larger), "db1: up to date")
	wantEqual(t, runningPath, h.text(runningPath), "")

	h.update(s, larger+threads)
	h.control("restart", serverUnit)
	wantIn(t, h.update(s, larger), "restart needed for threads;")
}

func TestMemberKeepsItsIdentity(t *testing.T) {
	h, s := newMember(t, oneShard)
	for _, c := range [][2]string{
		{oneShard + "[settings]\nmax-item-size = '2M'", "max-item-size 1048576, which cannot change to 2097152"},
		{oneShard + "[settings]\ndir = '/var/lib/weensydb/new'", "data is in /var/lib/weensydb/data, but"},
		{strings.NewReplacer("db1", "db4", "db4", "db1").Replace(twoShards), "shard 0, which cannot change to 1"},
		{single, "belongs to a member of a cluster"},
		{strings.NewReplacer("db1", "db4", "ops", "db1").Replace(oneShard), "the bundle has no node"},
	} {
		s.generate(c[0])
		h.refuses(s.bundle("db1"), allConsent, c[1])
	}
	s.generate(replaced(t, oneShard, "db1", "db9"))
	h.refuses(s.bundle("db9"), consent{Machine: "db9"}, "advertise db1:6164, which cannot change to db9:6164")
	wantIn(t, h.update(s, oneShard+"[settings]\nmax-item-size = '1024K'"), "installed")
}

// The snapshot of a member that has moved still has the former address.
func TestMemberThatHasMoved(t *testing.T) {
	h, s := newHost(t, "db1"), newSite(t)
	h.update(s, oneShard)
	old := s.bundle("db1")
	member := h.join(0)
	id := member.Identity()
	id.Address, id.Moves = "db9:6164", 1
	must(t, member.Place(storage.Placement{Identity: id}))
	h.refuses(old, consent{}, "advertise db9:6164, which cannot change to db1:6164")
	s.generate(replaced(t, oneShard, "db1", "db9"))
	wantIn(t, h.install(s.bundle("db9"), consent{Machine: "db9"}), "db9: installed")
}

// After a new installation of the system, the package's server runs in the directory above the member's.
func TestMemberBelowThePackagesServer(t *testing.T) {
	h, s := newHost(t, "db4"), generated(t, twoShards)
	h.serve(stateDir)
	h.join(1)
	other := generated(t, replaced(t, oneShard, "db1", "db4"))
	h.refuses(other.bundle("db4"), allConsent, "shard 1, which cannot change to 0")
	wantIn(t, h.install(s.bundle("db4"), consent{}), "restart needed for advertise, ")
	h.wantControls()
}

// systemd makes the link /var/lib/weensydb when it first starts the service.
func TestMemberBeforeTheFirstStart(t *testing.T) {
	h := newHost(t, "db1")
	h.join(0)
	must(t, os.Remove(h.path(stateDir)))
	h.units[serverUnit].active = false
	wantIn(t, h.update(newSite(t), oneShard), "the server is stopped")
	h.wantControls()
}

func TestUnreadableDirectoryCountsAsData(t *testing.T) {
	h, s := newHost(t, "db1"), newSite(t)
	h.update(s, oneShard)
	must(t, h.join(0).Close())
	files, err := filepath.Glob(h.path(nodeDir + "/*"))
	must(t, err)
	for _, name := range files {
		writeFile(t, name, strings.Repeat("damaged", 1000))
	}
	for _, setting := range []string{"max-item-size = '2M'", "dir = '/var/lib/weensydb/new'"} {
		s.generate(oneShard + "[settings]\n" + setting)
		h.refuses(s.bundle("db1"), allConsent, "cannot tell what /var/lib/weensydb/data holds")
	}
	wantIn(t, h.update(s, oneShard+"[settings]\nthreads = 2"), "restart needed for threads")
	h.wantControls()
}

func TestEvictionPolicyNeedsACommandInsteadOfARestart(t *testing.T) {
	h, s := newMember(t, oneShard)
	wantEqual(t, "output", h.update(s, oneShard+"[settings]\nevict = 'any'"),
		"db1: installed\ndb1: the cluster stores its eviction policy, so run 'weensydb cluster evict any' once")
	wantIn(t, h.update(s, oneShard), "'weensydb cluster evict none'")
}

//go:build integration && linux

package applications

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// A trial repeats an event while users browse.
type trial struct {
	name        string
	event       func(db *database, c *crowd, round int)
	single      bool // it needs a single server
	harmless    bool // it must cause no harm at all; any other event must cause no logout
	ownProxy    bool // HAProxy has no such event
	short, full int  // rounds
}

// The longest short form comes first.
var trials = []trial{
	{name: "frozen_leader", event: freezeLeader, short: 1, full: 1},
	{name: "leader_kills", event: killLeader, harmless: true, short: 2, full: 20},
	{name: "proxy_restarts", event: restartProxy, single: true, harmless: true, ownProxy: true, short: 10, full: 10},
	{name: "silent_leader", event: silenceLeader, full: 1},
	{name: "rolling_restarts", event: restartNodes, harmless: true, short: 2, full: 10},
	{name: "single_server", event: restartServer, single: true, harmless: true, short: 2, full: 5},
	{name: "server_kills", event: killServer, single: true, harmless: true, short: 1, full: 5},
}

// pick returns the value for the selected form of the test.
func pick[T any](short, long T) T {
	if *full {
		return long
	}
	return short
}

// restartServer is shorter in the short form, which leaves a busy machine time to start the server before PHP's
// timeout of five seconds. It still outlasts Dalli's timeout.
func restartServer(db *database, _ *crowd, _ int) {
	db.nodes[0].stop()
	time.Sleep(pick(1200*time.Millisecond, 3*time.Second))
	db.nodes[0].start()
}

func restartProxy(db *database, _ *crowd, _ int) {
	db.proxy.stop()
	db.proxy.start()
}

// restartNodes restarts one node at a time, as docs/maintenance.md says, and the leaders last.
func restartNodes(db *database, c *crowd, _ int) {
	leaders := db.leaders()
	followers := slices.DeleteFunc(slices.Clone(db.nodes), func(n *daemon) bool { return slices.Contains(leaders, n) })
	for _, n := range append(followers, leaders...) {
		c.awaitTraffic()
		c.note("restarting %s", n.name)
		n.stop()
		n.start()
		db.settle()
	}
}

// victim returns the leader of each shard in turn.
func victim(db *database, c *crowd, round int) *daemon {
	leaders := db.leaders()
	n := leaders[round%len(leaders)]
	c.note("the victim is %s", n.name)
	return n
}

func killLeader(db *database, c *crowd, round int) { crash(victim(db, c, round)) }
func killServer(db *database, _ *crowd, _ int)     { crash(db.nodes[0]) }

func crash(n *daemon) {
	n.kill()
	time.Sleep(time.Second)
	n.start()
}

// faultTime is how long a node stays frozen or silent. The full form outlasts the proxy's hold time.
func faultTime() time.Duration { return pick(3*time.Second, holdTime+5*time.Second) }

func freezeLeader(db *database, c *crowd, round int) {
	n := victim(db, c, round)
	n.signal(syscall.SIGSTOP)
	time.Sleep(faultTime())
	n.signal(syscall.SIGCONT)
}

// silenceLeader drops the leader's packets. Its own link stays up, so no connection gets an error.
func silenceLeader(db *database, c *crowd, round int) {
	n := victim(db, c, round)
	run(db.t, "ip link set %s nomaster", n.name)
	time.Sleep(faultTime())
	run(db.t, "ip link set %s master switch", n.name)
}

// TestProxy runs the frameworks with their default settings through "weensydb proxy". The full form repeats each
// trial with two shards and with MediaWiki. That needs its recipe, because by default it waits only half a second.
func TestProxy(t *testing.T) {
	t.Parallel()
	need(t, php, django, rails, mediaWiki)
	for _, tr := range trials {
		if pick(tr.short, tr.full) == 0 {
			continue
		}
		t.Run(tr.name, func(t *testing.T) {
			if isolate(t) {
				db := tr.startDatabase(t, 1)
				db.startProxy(newSystemd(t))
				tr.check(db, append(startShops(t), startDalli5(t)))
			}
		})
		if !*full {
			continue
		}
		t.Run("large_"+tr.name, func(t *testing.T) {
			if isolate(t) {
				db := tr.startDatabase(t, 2)
				db.startProxy(newSystemd(t))
				tr.check(db, append(startShops(t), startDalli5(t), mediaWiki.startWithRecipe(t)))
			}
		})
	}
}

// TestHAProxy is the control. Only the outage of a single server is certain to harm its users, so the other
// trials just report their figures, and only in the full form.
func TestHAProxy(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	need(t, php, django, rails)
	testutil.NeedTools(t, "haproxy")
	for _, tr := range trials {
		if tr.ownProxy || !*full && !tr.single {
			continue
		}
		t.Run(tr.name, func(t *testing.T) {
			if !isolate(t) {
				return
			}
			db := tr.startDatabase(t, 1)
			db.startHAProxy()
			c := tr.play(db, startShops(t))
			c.stop()
			if *full {
				c.finish()
			}
			fmt.Println(c.tally)
			if tr.single && c.tally.harm() == 0 {
				t.Error("the users have not noticed the outages")
			}
		})
	}
}

func startShops(t *testing.T) []*shop { return []*shop{php.start(t), django.start(t), rails.start(t)} }

func (tr trial) startDatabase(t *testing.T, shards int) *database {
	if tr.single {
		return startDatabase(t, 0)
	}
	return startDatabase(t, shards)
}

// play returns the crowd after the last round. It is still browsing.
func (tr trial) play(db *database, shops []*shop) *crowd {
	c := startCrowd(db.t, shops, pick(4, 10))
	for round := range pick(tr.short, tr.full) {
		c.awaitTraffic()
		c.note("round %d", round+1)
		tr.event(db, c, round)
		db.settle()
	}
	c.awaitTraffic()
	return c
}

func (tr trial) check(db *database, shops []*shop) {
	c := tr.play(db, shops)
	c.finish()
	fmt.Println(c.tally)
	if c.tally.logouts > 0 || tr.harmless && c.tally.harm() > 0 {
		db.t.Errorf("%s\nthe users saw %v", strings.Join(c.journal, "\n"), c.tally)
	}
}

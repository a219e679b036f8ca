package simulated

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func appendRequest(key, value, option string) string {
	return fmt.Sprintf("append %s 0 0 %d%s\n%s\n", key, len(value), option, value)
}

func quietAppend(key, value string) string { return appendRequest(key, value, " noreply") }

// A deposal is a script in which m, the leader of shard 0, loses its term. key is on that shard, and has the value 0.
type deposal struct {
	script
	m   *clustertest.Member
	key string
}

func runDeposal(t *testing.T, name string, shards int, steps func(d deposal)) {
	runScript(t, name, func(s script) {
		key := "key"
		if shards == 1 {
			s.Start(3)
		} else {
			s.StartSharded(shards, 3)
			key = s.KeyOn(0, key)
		}
		d := deposal{s, s.LeaderOf(0), key}
		d.ask(d.m, quietSet(key, "0")+"mn\n", "MN", 1)
		steps(d)
	})
}

// deafen lets the followers store the entries of m, which does not learn that. The next leader commits them.
func (d deposal) deafen() {
	for _, other := range d.without(d.m) {
		d.Net.Cut(other.Host, d.m.Host)
	}
}

// depose returns when m is isolated, and another node leads.
func (d deposal) depose() {
	d.Net.Isolate(d.m.Host)
	testutil.Eventually(d.t, "the leader is deposed", func() bool { return d.m.NotReady() != "" })
	d.LeaderOf(0)
}

// heal returns when m has lost its term, and has been connected to the next leader for a while.
func (d deposal) heal() {
	d.depose()
	d.Net.Heal()
	d.awaitReady(d.m)
	time.Sleep(time.Second)
}

func (d deposal) wantNoLoss(value string) {
	d.t.Helper()
	d.wantValue(d.m, d.key, value)
	if n := d.droppedWrites(d.m); n != 0 {
		d.t.Errorf("%d writes were counted as lost", n)
	}
}

func TestDeposedLeaderKeepsQuietWrites(t *testing.T) {
	testutil.SoakOnly(t) // see TestDeposedLeaderCountsLostWrites
	t.Parallel()
	for shards := 1; shards <= 2; shards++ {
		runDeposal(t, fmt.Sprint("once and in order with ", shards, " shards"), shards, func(d deposal) {
			inBinary := func(value string) string {
				header := []byte{0: 0x80, 1: 0x19, 3: byte(len(d.key)), 11: byte(len(d.key) + len(value)), 23: 0}
				return string(header) + d.key + value
			}
			open := d.dial(d.m)
			write := func(letters string) {
				d.sendAndClose(d.m, quietAppend(d.key, letters[:1])+"send box 1 noreply\nm\n")
				d.sendAndClose(d.m, "ms "+base64.StdEncoding.EncodeToString([]byte(d.key))+" 1 b MA q\n"+letters[1:2]+"\n")
				d.sendAndClose(d.m, inBinary(letters[2:3]))
				open.send(quietAppend(d.key, letters[3:]))
				time.Sleep(entryGap)
			}
			d.deafen()
			write("abcd")
			d.Net.Isolate(d.m.Host)
			write("efgh")
			d.depose()
			later := d.dial(d.m)
			later.send(appendRequest(d.key, "i", ""))
			d.heal()
			d.wantLine(later, "STORED")
			open.send(appendRequest(d.key, "j", ""))
			d.wantLine(open, "STORED")
			d.wantNoLoss("0abcdefghij")
			d.ask(d.m, "mailboxes\n", "MAILBOX box 2 ", 1)
		})
		runDeposal(t, fmt.Sprint("between replies with ", shards, " shards"), shards, func(d deposal) {
			d.Net.Isolate(d.m.Host)
			conn := d.dial(d.m)
			unparsed := quietAppend(d.key, "c") + appendRequest(d.key, "Y", "") + "get x\n" +
				"begin\n" + appendRequest(d.key, "Z", "") + "commit\n" + quietAppend(d.key, "d")
			conn.send(quietAppend(d.key, "a") + appendRequest(d.key, "X", "") + quietAppend(d.key, "b") +
				"delete_prefix other noreply\n" + unparsed) // that waits for the round
			d.depose()
			time.AfterFunc(time.Second, d.Net.Heal)
			d.wantLine(conn, "EOF")
			d.wantValue(d.LeaderOf(0), d.key, "0abcd")
			d.wantNoLoss("0abcd")
		})
	}
	runDeposal(t, "a long pipeline of a closed connection", 1, func(d deposal) {
		const count = 20_000 // more than a share
		before := d.m.ServerConfig().Buffers.Used()
		d.Net.Isolate(d.m.Host)
		d.sendAndClose(d.m, strings.Repeat("incr "+d.key+" 1 noreply\n", count))
		d.heal()
		if used := d.m.ServerConfig().Buffers.Used(); used > before {
			d.t.Errorf("%d bytes are still charged", used-before)
		}
		d.wantNoLoss(fmt.Sprint(count))
	})
	runDeposal(t, "a long pipeline with the flag q", 1, func(d deposal) {
		const count = 30_000 // more than a share and an input buffer
		d.Net.Isolate(d.m.Host)
		d.sendAndClose(d.m, strings.Repeat("ma "+d.key+" q\n", count))
		d.heal()
		d.wantNoLoss(fmt.Sprint(count))
	})
	runDeposal(t, "a client that never reads", 1, func(d deposal) {
		d.Net.Isolate(d.m.Host)
		conn := d.dial(d.m)
		conn.send("ma " + d.key + " q\n")
		d.heal()
		time.Sleep(time.Minute)
		conn.send("ma " + d.key + " q\n")
		time.Sleep(entryGap)
		d.wantNoLoss("2")
	})
	runDeposal(t, "writes that changed nothing", 1, func(d deposal) {
		d.deafen()
		d.sendAndClose(d.m, "add key 0 0 1 noreply\nv\ndelete key\n")
		d.Net.Isolate(d.m.Host)
		d.sendAndClose(d.m, quietAppend("new", "b"))
		d.depose()
		d.ask(d.LeaderOf(0), setRequest("new", "a"), "STORED", 1)
		d.heal()
		d.wantNoLoss("")
		d.wantValue(d.m, "new", "ab")
	})
	runDeposal(t, "silence confirms nothing", 1, func(d deposal) {
		d.Net.Isolate(d.m.Host)
		conn := d.dial(d.m)
		conn.send("ms new 1 ME q\nb\n")
		d.depose()
		d.ask(d.LeaderOf(0), setRequest("new", "a"), "STORED", 1)
		d.heal()
		conn.send("mn\n")
		d.wantLine(conn, "EOF")
	})
	runDeposal(t, "around one that the router has", 1, func(d deposal) {
		d.Net.Isolate(d.m.Host)
		d.sendAndClose(d.m, quietAppend(d.key, "a"))
		budget := d.m.ServerConfig().Buffers
		budget.Force(budget.Limit() * 4 / 5)
		used := budget.Used()
		d.sendAndClose(d.m, quietAppend(d.key, "b"))
		if budget.Used() > used {
			d.t.Errorf("%d bytes were added to an exhausted budget", budget.Used()-used)
		}
		budget.Refund(budget.Limit() * 4 / 5)
		d.sendAndClose(d.m, quietAppend(d.key, "c"))
		d.heal()
		d.wantNoLoss("0abc")
	})
	for name, request := range map[string]string{"flush": "flush_all noreply\n", "bulk delete": "delete_prefix k noreply\n"} {
		runDeposal(t, "around a "+name, 1, func(d deposal) {
			d.Net.Isolate(d.m.Host)
			for _, request := range []string{quietSet("kept", "v"), request, quietSet("key", "new")} {
				d.sendAndClose(d.m, request)
			}
			d.heal()
			d.wantNoLoss("new")
			d.wantValue(d.m, "kept", "")
		})
	}
	for name, request := range map[string]string{
		"flush": "flush_all noreply\n", "exchange": "exch key other noreply\n", "send": "send box 1 noreply\nm\n",
	} {
		runDeposal(t, "the last committed record is a "+name, 1, func(d deposal) {
			d.ask(d.m, setRequest("other", "1"), "STORED", 1)
			d.deafen()
			d.sendAndClose(d.m, request)
			d.depose()
			d.ask(d.LeaderOf(0), setRequest(d.key, "new")+"purge mailboxes all\n", "STORED", 1)
			d.heal()
			d.wantNoLoss("new")
			d.ask(d.m, "mailboxes\n", "MAILBOX", 0)
		})
	}
	runDeposal(t, "a stop waits for them", 1, func(d deposal) {
		d.Net.Isolate(d.m.Host)
		conn := d.dial(d.m)
		conn.send(quietAppend(d.key, "a") + "quit\n")
		d.depose()
		time.AfterFunc(time.Second, d.Net.Heal)
		d.wantDroppedByStop(d.m, 0)
		d.wantValue(d.LeaderOf(0), d.key, "0a")
	})
}

func TestDeposedLeaderCountsLostWrites(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(deposal){
		"no leader appears in time": func(deposal) { time.Sleep(6 * time.Second) },
		"a snapshot replaces the entries": func(d deposal) {
			d.fill(d.LeaderOf(0), "old", 90, 100_000)
			d.ask(d.LeaderOf(0), "snapshot\nmn\n", "MN", 1)
		},
	} {
		runScript(t, name, func(s script) {
			s.LogLimit = 128 << 10
			d := deposal{s, s.Start(3).Leader(), "key"}
			d.ask(d.m, setRequest(d.key, "0"), "STORED", 1)
			conn := d.dial(d.m)
			d.deafen()
			conn.send(quietAppend(d.key, "a"))
			time.Sleep(entryGap)
			d.Net.Isolate(d.m.Host)
			conn.send(quietAppend(d.key, "b"))
			d.depose()
			meanwhile(d)
			d.heal()
			conn.send("mn\n")
			d.wantLine(conn, "EOF")
			d.wantValue(d.m, d.key, "0a")
			if n := d.droppedWrites(d.m); n != 2 {
				d.t.Errorf("%d writes were counted", n)
			}
		})
	}
}

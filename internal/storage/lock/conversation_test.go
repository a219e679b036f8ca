package lock

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// A conversation is lines of "TIME CLIENT REQUEST", as in the dialect, each followed
// by the replies that it brings about, as "> CLIENT REPLY". There are also "TIME
// CLIENT gone", "TIME server crashes", "TIME server leads" (it was a replica until
// then) and "TIME time passes". Positions count from 1.
type conversation struct {
	*testing.T
	table    *Table
	now      int64
	position uint64
	log      []byte // of effects, each with its position in front
	waiters  map[string]*Waiter
	said     []string
}

// converse plays the requests of a script and compares the replies.
func converse(t *testing.T, script string) {
	t.Helper()
	c := &conversation{T: t, table: New(Options{MaxMessages: 3, MaxBytes: 100}), waiters: map[string]*Waiter{}}
	var want []string
	for line := range strings.Lines(script) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		want = append(want, line)
		if words := strings.Fields(line); words[0] != ">" {
			c.said = append(c.said, line)
			now, err := strconv.ParseInt(words[0], 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			c.now = now
			c.settle()
			c.hear(words[1], words[2:])
			c.settle()
		}
	}
	if got, want := strings.Join(c.said, "\n"), strings.Join(want, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func (c *conversation) hear(client string, words []string) {
	switch words[0] {
	case "gone":
		c.table.Leave(c.waiters[client])
		return
	case "crashes":
		c.crash()
		return
	case "leads":
		c.table.Restart(c.now)
		return
	case "passes":
		return
	}
	r := parse(words)
	d := c.table.Decide(r, c.now)
	if d.Status == Busy && r.Wait > 0 {
		w, former := c.table.Wait(r, client, c.now)
		c.waiters[client] = w
		if former != nil {
			c.reply(former.Handle.(string), r, &Decision{Status: Busy})
		}
		return
	}
	c.commit(client, r, &d)
}

// parse reads a request of the dialect; the body of a message is one of its words.
func parse(words []string) *Request {
	ops := map[string]Op{"lock": Lock, "lockall": Lock, "renew": Renew, "unlock": Unlock, "fence": Fence, "send": Send, "recv": Receive, "take": Take, "ack": Ack, "lease": Lease}
	r := &Request{Op: ops[words[0]], Names: words[1:2]}
	number := func(i int) int64 {
		if i >= len(words) {
			return 0
		}
		n, _ := strconv.ParseInt(words[i], 10, 64)
		return n
	}
	names := 1
	if words[0] == "lockall" {
		names = int(number(1))
		words = words[1:]
		r.Names = words[1 : 1+names]
	}
	switch r.Op {
	case Lock:
		r.TTL, r.Wait = number(names+1), number(names+2)
		r.ID = strings.Join(words[min(names+3, len(words)):], "")
	case Send:
		r.Body, r.ID = []byte(words[2]), strings.Join(words[3:], "")
	case Receive:
		r.Wait = number(2)
	case Lease:
		r.Number, r.Token, r.TTL = uint64(number(2)), uint64(number(3)), number(4)
	case Take:
		r.TTL, r.Wait = number(2), number(3)
	default:
		r.Number, r.TTL, r.Token = uint64(number(2)), number(3), uint64(number(3))
	}
	return r
}

func (c *conversation) commit(client string, r *Request, d *Decision) {
	if d.Effect.Kind != 0 {
		c.position++
		c.log = d.Effect.AppendTo(binary.AppendUvarint(c.log, c.position))
	}
	c.table.Apply(d, c.position, c.now)
	if r != nil {
		c.reply(client, r, d)
	}
}

func (c *conversation) settle() {
	for {
		d, ok := c.table.Next(c.now)
		if !ok {
			return
		}
		if w := d.Waiter; w != nil {
			c.commit(w.Handle.(string), &w.request, &d)
		} else {
			c.commit("", nil, &d)
		}
	}
}

func (c *conversation) crash() {
	c.table = New(c.table.options)
	for log := c.log; len(log) > 0; {
		position, n := binary.Uvarint(log)
		e, rest, err := ParseEffect(log[n:])
		if err != nil {
			c.Fatal(err)
		}
		c.table.Replay(&e, position)
		log = rest
	}
	c.table.Restart(c.now)
}

// reply says what the dialect does.
func (c *conversation) reply(client string, r *Request, d *Decision) {
	text := map[Status]string{Lost: "LOST", Full: "FULL", Busy: "BUSY", Invalid: "ERROR"}[d.Status]
	switch {
	case d.Status == Busy && r.Op != Lock:
		text = "EMPTY"
	case d.Status == Lost && r.Op == Fence:
		text = "STALE"
	case d.Status != OK:
	case r.Op == Lock:
		text = fmt.Sprint("LOCKED ", d.Number, " ", d.TTL, " ", d.Waited)
	case r.Op == Renew:
		text = fmt.Sprint("RENEWED ", d.TTL)
	case r.Op == Lease:
		text = fmt.Sprint("LEASE ", d.TTL)
	case r.Op == Send:
		text = fmt.Sprint("SENT #", d.Number)
	case r.Op == Receive:
		text = fmt.Sprintf("MESSAGE %s #%d", d.Body, d.Number)
	case r.Op == Take:
		text = fmt.Sprintf("MESSAGE %s #%d %d", d.Body, d.Number, d.Token)
	default:
		text = map[Op]string{Unlock: "UNLOCKED", Fence: "FENCED", Ack: "ACKED"}[r.Op]
	}
	c.said = append(c.said, "> "+client+" "+text)
}

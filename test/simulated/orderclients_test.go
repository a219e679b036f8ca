package simulated

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

// entryGap is the pause after each write of an application, in which that reaches the node.
const entryGap = 10 * time.Millisecond

// An application writes its own keys through one node, over many connections, and never waits for a reply before
// its next write. Most writes append their number to a key, whose value then shows their order.
type application struct {
	script
	node    *clustertest.Member
	name    string
	rng     *rand.Rand
	idle    chan textConn // the pool
	running sync.WaitGroup

	// proxied limits it to what a proxy orders: commands on items, after a write whose reply no client awaits.
	proxied bool

	appends []*appended
	pairs   []*pair
}

const applicationKeys = 4

// An appended is a number that was sent for a key.
type appended struct {
	key     string
	number  int
	quiet   bool
	awaited bool   // its client waits for its reply
	reply   string // STORED or else the last line, if the client has waited for it
}

// A pair is two writes to a key of their own, of which the second must prevail.
type pair struct {
	key, want string
	replies   [2]string
}

func (a *application) key(i int) string { return fmt.Sprint(a.name, "key", i%applicationKeys) }

func (s script) newApplication(m *clustertest.Member, name string, rng *rand.Rand) *application {
	a := &application{script: s, node: m, name: name, rng: rng, idle: make(chan textConn, 1000)}
	s.fillWith(m, name+"key", applicationKeys, func() string { return "0" })
	return a
}

func (a *application) run(ctx context.Context) {
	for n := 1 + len(a.appends) + len(a.pairs); ctx.Err() == nil; n++ {
		if a.rng.IntN(8) == 0 && !a.proxied {
			a.sendPair(n)
		} else {
			a.sendAppend(n)
		}
	}
}

func (a *application) sendAppend(n int) {
	i := a.rng.IntN(applicationKeys)
	w := &appended{key: a.key(i), number: n}
	a.appends = append(a.appends, w)
	request := func(key, option string) string { return fmt.Sprintf("append %s 0 0 5%s\n %4d\n", key, option, n) }
	kind := a.rng.IntN(7)
	if a.proxied {
		kind = min(kind, 5)
	}
	w.quiet, w.awaited = kind < 4, kind > 4
	switch kind {
	case 0:
		a.sendAndClose(a.node, request(w.key, " noreply"))
	case 1:
		a.sendAndClose(a.node, fmt.Sprintf("ms %s 5 MA q\n %4d\n", w.key, n))
	case 2:
		a.sendAndClose(a.node, fmt.Sprintf("set %sother%d 0 0 0 noreply\n\n", a.name, n)+request(w.key, " noreply"))
	case 3:
		a.sendPooled(request(w.key, " noreply"), &w.reply)
	case 4:
		a.sendAndClose(a.node, request(w.key, ""))
	case 5:
		a.sendPooled(request(w.key, ""), &w.reply)
	case 6:
		a.sendPooled("begin\n"+request(a.key(i+1), "")+request(w.key, "")+"commit\n", &w.reply)
	}
}

func (a *application) sendPair(n int) {
	p := &pair{key: fmt.Sprint(a.name, "pair", n, ":"), want: "new"}
	a.pairs = append(a.pairs, p)
	first, second := "delete_prefix "+p.key+"\n", setRequest(p.key, "new")
	switch a.rng.IntN(3) {
	case 0:
		first, second, p.want = second, first, ""
	case 1:
		first = setRequest(p.key, strings.Repeat("o", 70_000))
	}
	a.sendPooled(first, &p.replies[0])
	a.sendPooled(second, &p.replies[1])
}

// sendPooled uses an idle connection, which returns to the pool after the replies.
func (a *application) sendPooled(requests string, reply *string) {
	var conn textConn
	select {
	case conn = <-a.idle:
	default:
		conn = a.dial(a.node)
	}
	conn.send(requests + "mn\n")
	a.running.Go(func() {
		for {
			line, err := conn.replies.ReadString('\n')
			if err != nil {
				conn.Close()
				return
			}
			if line == "MN\r\n" {
				a.idle <- conn
				return
			}
			if *reply != "STORED" {
				*reply = strings.TrimSpace(line)
			}
		}
	})
	time.Sleep(entryGap)
}

func (a *application) mayBeOvertaken(number int) bool {
	return a.proxied && slices.ContainsFunc(a.appends, func(w *appended) bool { return w.number == number && w.awaited })
}

// check reads the keys, and returns the quiet writes that are missing.
func (a *application) check() (missing []int) {
	a.running.Wait()
	numbers := map[string][]int{}
	for i := range applicationKeys {
		key, newest := a.key(i), 0
		for field := range strings.FieldsSeq(a.valueOf(a.node, key)) {
			n, _ := strconv.Atoi(field)
			if slices.Contains(numbers[key], n) {
				a.t.Errorf("%s: write %d was executed twice", key, n)
			} else if n < newest && !a.mayBeOvertaken(n) {
				a.t.Errorf("%s: reordered: write %d was executed after %d", key, n, newest)
			}
			newest = max(newest, n)
			numbers[key] = append(numbers[key], n)
		}
	}
	for _, w := range a.appends {
		executed := slices.Contains(numbers[w.key], w.number)
		refused := w.reply == wire.ErrNotLeader || w.reply == wire.ErrNoLeader || w.reply == wire.ErrOverloaded
		switch {
		case w.quiet && !executed:
			missing = append(missing, w.number)
		case w.reply == "STORED" && !executed, refused && executed:
			a.t.Errorf("%s: write %d got %q, but its presence is %t", w.key, w.number, w.reply, executed)
		}
	}
	for _, p := range a.pairs {
		succeeded := p.replies[1] == "STORED" || strings.HasPrefix(p.replies[1], "DELETED")
		if got := a.valueOf(a.node, p.key); succeeded && got != p.want {
			a.t.Errorf("%s: reordered: the value is %.10q after the replies %q", p.key, got, p.replies)
		}
	}
	return missing
}

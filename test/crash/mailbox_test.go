//go:build integration

package crash_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/testutil/linear"
)

// An office is clients that send messages, and clients that do what the messages ask
// for, while their servers are killed. What is asked is to add one to a counter.
type office struct {
	messages int // of each sender, to each of the two boxes
	careless bool
	ended    atomic.Bool

	mu       sync.Mutex // guards the rest
	received map[string]int
	unknown  int // messages that were received by nobody, perhaps: the reply was lost
}

const officeClients = 6 // of each kind

// send sends messages to both boxes, each with an ID and until there is a reply.
func (o *office) send(c *caller) error {
	for range o.messages {
		for _, box := range []string{"tasks", "letters"} {
			id := strconv.FormatInt(numbered.Add(1), 10)
			request := fmt.Sprintf("send %s %d id%s\r\n%[3]s\r\n", box, len(id), id)
			reply, err := c.ask(request, 1)
			for err != nil && !errors.Is(err, errSilent) {
				reply, err = c.ask(request, 1)
			}
			if !strings.HasPrefix(reply, "SENT #") {
				return fmt.Errorf("%w: %q (%w)", linear.ErrUnexpected, reply, err)
			}
		}
	}
	return nil
}

// taskLease is the lease of a task, in ms.
const taskLease = 100

// work takes messages and does what they ask for. Whoever is careless does it first, and
// says so when the lease is over.
func (o *office) work(c *caller) error {
	for !o.ended.Load() {
		reply, err := c.ask(fmt.Sprintf("take tasks %d 20\r\n", taskLease), 1)
		var length, number, token int
		if n, _ := fmt.Sscanf(reply, "MESSAGE tasks %d #%d %d", &length, &number, &token); n == 3 {
			_, err = c.rest(1)
		} else if errors.Is(err, errSilent) || err == nil && reply != "EMPTY" {
			return fmt.Errorf("%w: %q (%w)", linear.ErrUnexpected, reply, err)
		} else {
			continue
		}
		ack := fmt.Sprintf("ack tasks %d %d\r\n", number, token)
		switch {
		case err != nil:
		case o.careless:
			c.ask("incr counter 1\r\n", 1)
			time.Sleep(taskLease * 3 / 2 * time.Millisecond)
			c.ask(ack, 1)
		default:
			reply, err = c.ask("begin\r\nincr counter 1\r\n"+ack+"commit\r\n", 4)
			if err == nil && !strings.HasPrefix(reply, "ABORTED ") {
				c.rest(2)
			}
		}
	}
	return nil
}

// receive receives letters, which are gone then.
func (o *office) receive(c *caller) error {
	for !o.ended.Load() {
		reply, err := c.ask("recv letters 20\r\n", 1)
		if err == nil && reply == "EMPTY" {
			continue
		}
		if err == nil {
			reply, err = c.rest(1)
		}
		o.mu.Lock()
		if err != nil {
			o.unknown++
		} else {
			o.received[reply]++
		}
		o.mu.Unlock()
		if errors.Is(err, errSilent) {
			return err
		}
	}
	return nil
}

// done reports whether all that was sent has come, as far as one can see.
func (o *office) done(c *caller) bool {
	o.mu.Lock()
	letters := len(o.received) + o.unknown
	o.mu.Unlock()
	n, _ := strconv.Atoi(o.counter(c))
	return letters >= officeClients*o.messages && n >= officeClients*o.messages
}

func (o *office) counter(c *caller) (value string) {
	if reply, err := c.ask("get counter\r\n", 1); err != nil || reply == "END" {
		return ""
	}
	value, _ = c.rest(1)
	c.rest(1)
	return value
}

// audit returns an error unless each letter has come once, or perhaps not at all if the
// reply was lost, and the tasks are done, each once.
func (o *office) audit(c *caller) error {
	want := officeClients * o.messages
	for letter, times := range o.received {
		if times != 1 {
			return fmt.Errorf("letter %s was received %d times", letter, times)
		}
	}
	if n := len(o.received); n > want || n+o.unknown < want {
		return fmt.Errorf("%d letters were received of %d, and %d replies were lost", n, want, o.unknown)
	}
	if reply, err := c.ask(fmt.Sprintf("recv tasks %d\r\n", 2*taskLease), 1); reply != "EMPTY" {
		return fmt.Errorf("a task is left: %q (%v)", reply, err)
	}
	if got := o.counter(c); got != strconv.Itoa(want) {
		return fmt.Errorf("%d tasks have counted to %s", want, got)
	}
	return nil
}

// run has the office work while its server is killed so often, and audits it.
func (o *office) run(orders orders, kills int, rng *rand.Rand) error {
	server, err := start(orders)
	if err != nil {
		return err
	}
	defer func() { server.Kill() }()
	o.received = map[string]int{}
	boss := &caller{addr: server.Memcache}
	defer boss.hangUp()
	if reply, err := boss.ask("set counter 0 0 1\r\n0\r\nsnapshot\r\n", 2); err != nil { // then it is on disk
		return fmt.Errorf("%q: %w", reply, err)
	}
	ended := make(chan error, 3*officeClients)
	for range officeClients {
		for _, do := range []func(*caller) error{o.send, o.work, o.receive} {
			go func() {
				c := &caller{addr: server.Memcache}
				defer c.hangUp()
				ended <- do(c)
			}()
		}
	}
	deadline := time.Now().Add(longWait)
	for ; err == nil && !o.done(boss); time.Sleep(time.Millisecond) {
		if kills > 0 && rng.IntN(20) == 0 {
			server.Kill()
			next, failed := start(orders)
			if err = failed; err == nil {
				server = next
			}
			kills--
		}
		if time.Now().After(deadline) {
			err = errors.New("messages are lost")
		}
	}
	o.ended.Store(true)
	for range cap(ended) {
		err = errors.Join(err, <-ended)
	}
	return errors.Join(err, o.audit(boss))
}

// TestMailboxes: whenever the server is killed, in every mode, a message is received at
// most once, and what is taken and done in one transaction is done exactly once.
func TestMailboxes(t *testing.T) {
	t.Parallel()
	rng := newRand(t)
	for _, durability := range modes {
		t.Run(string(durability), func(t *testing.T) {
			o := &office{messages: 10 * (1 + killsOfMode())}
			if err := o.run(orders{Dir: newDir(t), Durability: durability, Sockets: true}, killsOfMode(), rng); err != nil {
				t.Fatal(err)
			}
			t.Logf("%d messages, of which %d may be lost", 2*officeClients*o.messages, o.unknown)
		})
	}
	t.Run("careless", func(t *testing.T) {
		o := &office{messages: 2, careless: true}
		if err := o.run(orders{Dir: newDir(t), Durability: modes[0], Sockets: true}, 0, rng); err == nil {
			t.Error("tasks that were done twice are not noticed")
		}
	})
}

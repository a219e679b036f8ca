//go:build integration && linux

package cluster

import (
	"cmp"
	"fmt"
	"net"
	"os/exec"
	"os/user"
	"strings"
	"sync"
	"syscall"
	"testing"

	"weensydb/internal/base/slot"
	"weensydb/internal/testutil"
)

// What a library makes of a call whose server has become unavailable.
const (
	reports     = "an error"
	reportsNext = "an error in the next call"
	retries     = "retries"
	hides       = "a miss or a success"
)

// stockExceptions are the calls that may report no error, even for a dead memcached. docs/memcached.md names them.
var stockExceptions = map[string]string{
	"python3-pylibmc 0 getmany":    hides,
	"python3-pylibmc 1 getmany":    hides,
	"python3-pymemcache 0 set":     reportsNext,
	"python3-pymemcache 0 setmany": reportsNext,
	"ruby-dalli 0 getmany":         retries,
}

// An outageCall is a process that makes one kind of call. Without a quorum every call waits for
// seconds, so all must run at once.
type outageCall struct {
	*testutil.Child
	name, verb string
}

func startOutageCalls(t *testing.T) (calls []outageCall) {
	unused := testutil.ReserveAddr(t)
	for _, library := range stockLibraries {
		variants, verbs := 2, []string{"get", "getmany", "set", "setmany"}
		switch library.name {
		case "php-memcached":
			verbs = append(verbs, "session")
		case "ruby-dalli":
			variants, verbs = 1, []string{"get", "getmany", "set"}
		}
		for variant := range variants {
			for _, verb := range verbs {
				name := fmt.Sprint(library.name, " ", variant, " ", verb)
				calls = append(calls, outageCall{library.start(t, unused, variant), name, verb})
			}
		}
	}
	return calls
}

func (c outageCall) ask(verb, key, number string) string {
	fmt.Fprintln(c.Stdin, verb, key, number)
	result, err := c.ReadLine()
	if err != nil {
		return "the script has ended"
	}
	return result
}

// outcome makes the call for a key that is unavailable.
func (c outageCall) outcome(key string) string {
	keyOnShard0 := fmt.Sprint("services/", c.Process.Pid)
	if strings.HasSuffix(c.verb, "many") {
		key = keyOnShard0 + "," + key
	}
	switch result := c.ask(c.verb, key, "1"); {
	case strings.HasPrefix(result, "error"):
		return reports
	case result == retries:
		return retries
	case strings.HasPrefix(c.verb, "set") && strings.HasPrefix(c.ask("get", keyOnShard0, "0"), "error"):
		return reportsNext
	}
	return hides
}

// checkOutage connects to addr, begins an outage that affects key, and makes the calls.
func checkOutage(t *testing.T, calls []outageCall, outage, addr, key string, begin func()) {
	_, port, _ := net.SplitHostPort(addr)
	for _, c := range calls {
		c.ask("connect", "-", port)
		if c.verb == "session" {
			if got := c.ask("session", "healthy", "0"); got != "started" {
				t.Fatalf("before %s, %s returns %q", outage, c.name, got)
			}
		}
		c.ask("set", key, "1")
		if got := c.ask("get", key, "0"); got != "1" {
			t.Fatalf("before %s, a get of %s returns %q", outage, c.name, got)
		}
	}
	t.Log("beginning:", outage)
	begin()
	var running sync.WaitGroup
	for _, c := range calls {
		running.Go(func() {
			want := cmp.Or(stockExceptions[c.name], reports)
			if got := c.outcome(key); got != want && got != reports {
				t.Errorf("with %s, %s gives %s, want %s", outage, c.name, got, want)
			}
		})
	}
	running.Wait()
}

// startMemcached starts a real memcached.
func startMemcached(t *testing.T) (addr string, kill func()) {
	addr = testutil.ReserveAddr(t)
	host, port, _ := net.SplitHostPort(addr)
	me, err := user.Current()
	check(t, err)
	cmd := exec.Command("memcached", "-l", host, "-p", port, "-U", "0", "-t", "1", "-u", me.Username)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(t, cmd.Start())
	kill = sync.OnceFunc(func() {
		cmd.Process.Kill()
		cmd.Wait() // its error is the signal
	})
	t.Cleanup(kill)
	testutil.Eventually(t, "memcached listens", func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
	return addr, kill
}

// startTwoShards starts two shards of one node each, and returns a key of the second.
func startTwoShards(t *testing.T) (first, second *node, key string) {
	b := newTestbed(t, calmTimeout)
	b.nodes = b.nodes[:1]
	first = b.nodes[0]
	first.flags = nil
	first.found()
	b.start(first)
	second = b.addShard(1)[0]
	for line := range strings.Lines(first.ask("shards\r\n")) {
		var from, to, owner int
		fmt.Sscanf(line, "SLOTS %d %d %d", &from, &to, &owner) // other lines leave owner 0
		for i := 0; owner == 1 && i < slot.Count; i++ {
			key = fmt.Sprint("key", i)
			if n := slot.Of([]byte(key)); from <= n && n <= to {
				return first, second, key
			}
		}
	}
	t.Fatal("shard 1 has no slots")
	return nil, nil, ""
}

func TestStockClientsReportAnOutage(t *testing.T) {
	t.Parallel()
	needStockClients(t)
	testutil.NeedTools(t, "memcached")
	calls := startOutageCalls(t)

	control, kill := startMemcached(t)
	checkOutage(t, calls, "a dead memcached", control, "key", kill)

	first, second, key := startTwoShards(t)
	checkOutage(t, calls, "a dead shard", first.memcache, key, second.kill)
	first.kill()
	if testutil.Quick() {
		return
	}

	b := startTestbed(t, failoverTimeout)
	signalOthers := func(n *node, signal syscall.Signal) {
		for _, other := range b.others(n) {
			other.signal(signal)
		}
	}
	follower := b.others(b.settle())[0]
	checkOutage(t, calls, "a cut-off node", follower.memcache, "key", func() {
		signalOthers(follower, syscall.SIGSTOP)
		b.await("the node is cut off", func() bool { return !follower.ready() })
	})
	signalOthers(follower, syscall.SIGCONT)

	leader := b.settle()
	checkOutage(t, calls, "a lost quorum", leader.memcache, "key", func() {
		for _, other := range b.others(leader) {
			other.kill()
		}
	})
}

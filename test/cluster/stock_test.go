//go:build integration && linux

package cluster

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

var (
	stockPause   = flag.Duration("stock.pause", 50*time.Millisecond, "the mean pause between the calls on a connection of a stock client")
	stockTimeout = flag.Int("stock.timeout", 30, "the timeout of the stock clients in seconds, or 0 for their defaults")
)

const python = "/usr/bin/python3" // Debian's modules are installed for this one only

type stockLibrary struct {
	name           string // of the package
	probe, command []string
}

// start runs the script for a server's address, and waits for it: many starts at once would keep the
// nodes from running.
func (l stockLibrary) start(t *testing.T, addr string, variant int) *testutil.Child {
	host, port, _ := net.SplitHostPort(addr)
	cmd := exec.Command(l.command[0], l.command[1:]...)
	cmd.Args = append(cmd.Args, host, port, fmt.Sprint(*stockTimeout), fmt.Sprint(variant))
	cmd.Stderr = t.Output()
	child, err := testutil.StartChild(cmd)
	check(t, err)
	t.Cleanup(child.Kill)
	child.Expect(t, "started")
	return child
}

// stockLibraries are Debian's memcached clients. Each script makes one call per line of its input.
var stockLibraries = []stockLibrary{
	{"php-memcached", []string{"php", "--ri", "memcached"}, []string{"php", "testdata/stock.php"}},
	{"ruby-dalli", []string{"ruby", "-rdalli", "-e", ""}, []string{"ruby", "testdata/stock.rb"}},
	{"python3-pylibmc", []string{python, "-c", "import pylibmc"}, []string{python, "testdata/stock.py", "pylibmc"}},
	{"python3-pymemcache", []string{python, "-c", "import pymemcache"}, []string{python, "testdata/stock.py", "pymemcache"}},
}

var missingLibrary = sync.OnceValue(func() string {
	for _, l := range stockLibraries {
		if exec.Command(l.probe[0], l.probe[1:]...).Run() != nil {
			return l.name
		}
	}
	return ""
})

func needStockClients(t *testing.T) {
	if name := missingLibrary(); name != "" {
		testutil.Lacks(t, "the Debian package "+name)
	}
}

// A stockClient is a process with one connection to one node.
type stockClient struct {
	*testutil.Child
	name string
	node *node

	keys    int    // numbers its keys, which are new after each disturbance
	socket  string // of its connection, or "" until it has stored its keys
	value   int
	counter int

	mu           sync.Mutex
	disturbances []string // failed calls and lost connections
}

// call returns the script's result, or notes a disturbance. The socket is compared because a library
// may reconnect and repeat a call without telling.
func (c *stockClient) call(verb, key string, value int) (result string, ok bool) {
	fmt.Fprintf(c.Stdin, "%s %s%d-%d %d\n", verb, key, c.Process.Pid, c.keys, value)
	result, err := c.ReadLine()
	switch socket := c.currentSocket(); {
	case err != nil:
		result = "the script has ended"
	case strings.HasPrefix(result, "error"):
	case c.socket != "" && socket != c.socket:
		result = "the connection was replaced"
	default:
		c.socket = socket
		return result, true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keys, c.socket, c.disturbances = c.keys+1, "", append(c.disturbances, verb+": "+result)
	return result, false
}

// currentSocket names the sockets of the process.
func (c *stockClient) currentSocket() (names string) {
	dir := fmt.Sprintf("/proc/%d/fd/", c.Process.Pid)
	files, _ := os.ReadDir(dir) // the process may have ended
	for _, file := range files {
		if name, _ := os.Readlink(dir + file.Name()); strings.HasPrefix(name, "socket:") {
			names += name
		}
	}
	return names
}

// step makes one call, of which 30% write. While the connection lasts, a get returns the last value
// and an increment takes effect exactly once.
func (c *stockClient) step(rng *rand.Rand) (served bool, err error) {
	verb, key, want := "get", "value", c.value
	switch n := rng.IntN(100); {
	case c.socket == "":
		c.value, c.counter = 0, 0
		if _, ok := c.call("set", "counter", 0); ok {
			c.call("set", "value", 0)
		}
		return false, nil
	case n < 15:
		c.value++
		c.call("set", "value", c.value)
		return false, nil // pymemcache does not wait for a reply
	case n < 30:
		c.counter++
		verb, key, want = "incr", "counter", c.counter
	}
	got, ok := c.call(verb, key, 1)
	if ok && got != fmt.Sprint(want) {
		return false, fmt.Errorf("%s: %s returns %q, want %d", c.name, verb, got, want)
	}
	return ok, nil
}

// A stockLoad has two connections of each library on every node. With libmemcached, one of them
// uses the text protocol and the other the binary one.
type stockLoad struct {
	load
	clients []*stockClient
}

func startStockLoad(b *testbed) *stockLoad {
	l := &stockLoad{load: load{bed: b}}
	for _, n := range b.nodes {
		for _, library := range stockLibraries {
			for variant := range 2 {
				child := library.start(b.t, n.memcache, variant)
				l.clients = append(l.clients, &stockClient{Child: child, name: fmt.Sprintf("%s %d on %s", library.name, variant, n.name), node: n})
			}
		}
	}
	for _, c := range l.clients {
		l.repeat(*stockPause, c.step)
	}
	return l
}

// disturbed waits until each client has been served twice, the second time in a call that began
// afterwards. It returns the first disturbance of each client since the last time.
func (l *stockLoad) disturbed() map[*stockClient]string {
	l.advance()
	l.advance()
	first := map[*stockClient]string{}
	for _, c := range l.clients {
		c.mu.Lock()
		if len(c.disturbances) > 0 {
			first[c], c.disturbances = c.name+": "+c.disturbances[0], nil
		}
		c.mu.Unlock()
	}
	return first
}

func TestStockClientsSurviveTransfers(t *testing.T) {
	t.Parallel()
	needStockClients(t)
	b := startTestbed(t, calmTimeout)
	l, rng := startStockLoad(b), newRand()
	defer l.stop()
	l.advance()
	for i := range testutil.Size(3, 20, 120) {
		successor := b.others(b.settle())[rng.IntN(2)]
		_, err := b.admin(b.nodes[i%len(b.nodes)]).Transfer(t.Context(), b.statusOf(successor).ID)
		check(t, err)
		if disturbed := l.disturbed(); len(disturbed) > 0 {
			t.Fatalf("transfer %d has disturbed %d of %d clients:%s", i+1, len(disturbed), len(l.clients), lines(disturbed))
		}
	}
}

func lines(disturbed map[*stockClient]string) (text string) {
	for _, line := range disturbed {
		text += "\n" + line
	}
	return text
}

// For each kind of fault, 90% of the connections on the other nodes must see only a pause.
func TestStockClientsOutliveTheLeader(t *testing.T) {
	t.Parallel()
	needStockClients(t)
	b := startTestbed(t, failoverTimeout)
	l := startStockLoad(b)
	defer l.stop()
	for _, kind := range []struct {
		name       string
		begin, end func(leader *node)
	}{
		{"killed", (*node).kill, func(n *node) { n.start() }},
		{"silent", func(n *node) { n.signal(syscall.SIGSTOP) }, func(n *node) { n.signal(syscall.SIGCONT) }},
	} {
		lost, all := 0, 0
		for range testutil.Size(1, 2, 20) {
			l.disturbed()
			leader := b.settle()
			kind.begin(leader)
			b.leaderAmong(b.others(leader))
			for _, n := range b.others(leader) {
				b.await(n.name+" is ready", n.ready)
			}
			kind.end(leader)
			disturbed := l.disturbed()
			maps.DeleteFunc(disturbed, func(c *stockClient, _ string) bool { return c.node == leader })
			lost, all = lost+len(disturbed), all+len(l.clients)*2/3
			t.Logf("%s was %s%s", leader.name, kind.name, lines(disturbed))
		}
		if 10*lost > all {
			t.Errorf("when the leader was %s, %d of %d connections on the other nodes were disturbed", kind.name, lost, all)
		}
	}
}

//go:build linux

package cluster

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
)

// namespaces is a network in which each node has a network namespace, and the test's own namespace
// routes between them. Unlike a proxy, it loses packets: no connection is closed, and the kernels
// retransmit afterwards, even for sockets that their processes have closed. Clients run beside the
// test, and always reach every node.
type namespaces struct {
	t     *testing.T
	hosts int
	rules []string // that drop packets
}

const (
	inNamespace = "TEST_IN_NAMESPACE" // the environment variable that marks the second process
	peerPort    = 7001
)

// enterNamespaces runs the calling test again in a process with a network namespace of its own,
// reports its result, and returns nil. In that process, it returns the network. The machine's own
// network is never changed, and the namespaces end with their processes.
func enterNamespaces(t *testing.T, env ...string) *namespaces {
	if os.Getenv(inNamespace) != "" {
		w := &namespaces{t: t}
		w.ip(nil, "link set lo up")
		check(t, os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0))
		return w
	}
	testutil.NeedTools(t, "ip", "ss", "tc")
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run=^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$")
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") || f.Name == "test.short" {
			cmd.Args = append(cmd.Args, fmt.Sprintf("-%s=%s", f.Name, f.Value))
		}
	})
	cmd.Env = append(append(os.Environ(), inNamespace+"=yes"), env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if a := cmd.SysProcAttr; os.Geteuid() != 0 {
		a.Cloneflags |= syscall.CLONE_NEWUSER
		a.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		a.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	probe := exec.Command("ip", "-batch", "-")
	probe.SysProcAttr, probe.Stdin = cmd.SysProcAttr, strings.NewReader("link add type veth\nrule add ipproto tcp dport 1 blackhole\n")
	if output, err := probe.CombinedOutput(); err != nil {
		testutil.Lacks(t, fmt.Sprintf("network namespaces with veth and policy routing (%v %s)", err, output))
	}
	output, err := cmd.CombinedOutput()
	t.Logf("in a network namespace:\n%s", output)
	if err != nil || !strings.Contains(string(output), "--- PASS: "+t.Name()+" ") {
		t.Errorf("the test has not passed there: %v", err)
	}
	return nil
}

// A host is a network namespace, with a thread that stays in it.
type host struct {
	addr, device string // its IP address, and the router's device that leads to it
	work         chan func()
}

// do calls f in the namespace, or directly if h is nil. Processes that f starts stay there.
func (h *host) do(f func() error) error {
	if h == nil {
		return f()
	}
	result := make(chan error)
	h.work <- func() { result <- f() }
	return <-result
}

// run runs a program in the namespace of h.
func (w *namespaces) run(h *host, stdin string, args ...string) (output []byte) {
	w.t.Helper()
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin = strings.NewReader(stdin)
	if err := h.do(func() (err error) { output, err = cmd.CombinedOutput(); return err }); err != nil {
		w.t.Fatalf("%q: %v\n%s\n%s", args, err, stdin, output)
	}
	return output
}

func (w *namespaces) ip(h *host, commands ...string) {
	w.t.Helper()
	w.run(h, strings.Join(commands, "\n")+"\n", "ip", "-batch", "-")
}

// attach gives n a host.
func (w *namespaces) attach(t *testing.T, n *node) {
	w.hosts++
	router := fmt.Sprintf("10.231.%d.1", w.hosts)
	h := &host{addr: fmt.Sprintf("10.231.%d.2", w.hosts), device: fmt.Sprint("host", w.hosts), work: make(chan func())}
	go func() {
		runtime.LockOSThread() // never unlocked, so that the thread ends with this goroutine
		for f := range h.work {
			f()
		}
	}()
	t.Cleanup(func() { close(h.work) })
	var thread int
	check(t, h.do(func() error {
		thread = syscall.Gettid()
		return syscall.Unshare(syscall.CLONE_NEWNET)
	}))
	w.ip(nil, fmt.Sprintf("link add %s up type veth peer name eth0 netns %d", h.device, thread), "address add "+router+"/24 dev "+h.device)
	w.ip(h, "link set lo up", "link set eth0 up", "address add "+h.addr+"/24 dev eth0", "route add default via "+router)
	n.host, n.flags = h, append(n.flags, "--insecure")
	n.peer, n.memcache, n.http = fmt.Sprint(h.addr, ":", peerPort), h.addr+":11211", h.addr+":6163"
	n.advertise = n.peer
}

// drop loses the packets from one node to another that match a selector of ip-rule(8).
func (w *namespaces) drop(from, to *node, selector string) {
	rule := fmt.Sprintf("from %s to %s %s blackhole", from.host.addr, to.host.addr, selector)
	w.rules = append(w.rules, rule)
	w.ip(nil, "rule add "+rule)
}

// cut loses all packets of the links' connections, in both directions.
func (w *namespaces) cut(links ...link) {
	for _, l := range links {
		w.drop(l.from, l.to, fmt.Sprint("ipproto tcp dport ", peerPort))
		w.drop(l.to, l.from, fmt.Sprint("ipproto tcp sport ", peerPort))
	}
}

// heal ends all losses. What becomes of the connections is up to the kernels.
func (w *namespaces) heal(bool) {
	for i, rule := range w.rules {
		w.rules[i] = "rule delete " + rule
	}
	w.ip(nil, w.rules...)
	w.rules = nil
}

// drained reports whether the kernel of a node has delivered or discarded all that was written to
// sockets that are now closed.
func (w *namespaces) drained(n *node) bool {
	return len(w.run(n.host, "", "ss", "-Htn", "state", "fin-wait-1", "state", "closing", "state", "last-ack")) == 0
}

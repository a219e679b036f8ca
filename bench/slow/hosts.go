//go:build linux

package slow

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// Isolate makes cmd start in new network, mount and PID namespaces, which needs root. Its processes,
// mounts and links end with it, and it ends with the caller.
func Isolate(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWNET | syscall.CLONE_NEWPID,
		Unshareflags: syscall.CLONE_NEWNS, // this also makes the mounts private
		Pdeathsig:    syscall.SIGKILL,
	}
}

// Hosts is a set of network namespaces on two bridges, one for their peers and one for their clients.
// The calling process is on both.
type Hosts struct{ count int }

const namespaceDir = "/run/netns"

// NewHosts prepares the namespaces of a process that was started with Isolate.
func NewHosts() (*Hosts, error) {
	if os.Getpid() != 1 {
		return nil, errors.New("the process has no namespaces of its own")
	}
	if err := syscall.Mount("proc", "/proc", "proc", 0, ""); err != nil {
		return nil, fmt.Errorf("mounting /proc: %w", err)
	}
	if err := os.MkdirAll(namespaceDir, 0o755); err != nil {
		return nil, err
	}
	if err := syscall.Mount("tmpfs", namespaceDir, "tmpfs", 0, ""); err != nil {
		return nil, fmt.Errorf("mounting %s: %w", namespaceDir, err)
	}
	// Clients that keep reconnecting would run out of ports.
	if err := os.WriteFile("/proc/sys/net/ipv4/tcp_max_tw_buckets", []byte("1000"), 0); err != nil {
		return nil, err
	}
	return &Hosts{}, batch([]string{"ip"},
		"link set lo up",
		"link add peers up type bridge",
		"address add 10.0.0.254/24 dev peers",
		"link add clients up type bridge",
		"address add 10.0.1.254/24 dev clients")
}

// A Host is a network namespace with a link to each bridge. Faults affect only the link to its peers.
type Host struct {
	PeerIP, ClientIP string
	name             string // of the namespace, and of the port on the peers' bridge
}

// Add creates a Host.
func (s *Hosts) Add() (*Host, error) {
	s.count++
	h := &Host{fmt.Sprint("10.0.0.", s.count), fmt.Sprint("10.0.1.", s.count), fmt.Sprint("host", s.count)}
	err := batch([]string{"ip"},
		"netns add "+h.name,
		fmt.Sprintf("link add %s up master peers type veth peer name peers netns %[1]s", h.name),
		fmt.Sprintf("link add %sc up master clients type veth peer name clients netns %[1]s", h.name))
	if err != nil {
		return nil, err
	}
	return h, batch(h.Command("ip"),
		"link set lo up",
		"address add "+h.PeerIP+"/24 dev peers",
		"link set peers gso_max_segs 1 up", // packets have their real size
		"address add "+h.ClientIP+"/24 dev clients",
		"link set clients up")
}

// Command returns the command line that runs a program on h, in the same process.
func (h *Host) Command(args ...string) []string {
	return append([]string{"nsenter", "--net=" + namespaceDir + "/" + h.name}, args...)
}

// LimitEgress sets the bandwidth from h to its peers, in bits per second.
func (h *Host) LimitEgress(bandwidth int) error {
	return batch(h.Command("tc"), tokenBucket("peers", bandwidth))
}

// LimitIngress sets the bandwidth to h from its peers, in bits per second.
func (h *Host) LimitIngress(bandwidth int) error {
	return batch([]string{"tc"}, tokenBucket(h.name, bandwidth))
}

func tokenBucket(device string, bandwidth int) string {
	return fmt.Sprintf("qdisc replace dev %s root tbf rate %dbit burst 8kb latency 20ms", device, bandwidth)
}

// LoseAbove silently drops the packets between h and its peers that exceed a size, as a wrong MTU does.
func (h *Host) LoseAbove(bytes int) error {
	return batch([]string{"ip"}, fmt.Sprintf("link set %s mtu %d", h.name, bytes))
}

// batch runs commands of ip or tc.
func batch(program []string, commands ...string) error {
	cmd := exec.Command(program[0], append(program[1:], "-batch", "-")...)
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s (Debian package iproute2): %w: %s", strings.Join(program, " "), err, out)
	}
	return nil
}

package ports

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// Holder returns the local process that listens on a TCP port, or empty strings.
// /proc/net/tcp has the socket's inode, and the process has a descriptor for that
// inode. Only root can see other users' descriptors.
func Holder(addr string) (pid, name string) {
	_, text, err := net.SplitHostPort(addr)
	if err != nil {
		return "", ""
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", ""
	}
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		content, err := os.ReadFile(table)
		if err != nil {
			continue
		}
		for _, inode := range listeningInodes(content, uint16(port)) {
			if pid, name := ownerOf("socket:[" + inode + "]"); pid != "" {
				return pid, name
			}
		}
	}
	return "", ""
}

// listeningInodes picks from a table in the form of /proc/net/tcp (proc_net(5))
// the sockets that listen on a port. procfs.NetTCP is deprecated, and rejects the
// whole table if one line is malformed.
func listeningInodes(table []byte, port uint16) []string {
	const listen = "0A"
	var inodes []string
	for _, line := range bytes.Split(table, []byte("\n")) {
		// sl local_address rem_address st tx:rx tr:when retrnsmt uid timeout inode
		fields := strings.Fields(string(line))
		if len(fields) < 10 || fields[3] != listen {
			continue
		}
		if strings.HasSuffix(fields[1], fmt.Sprintf(":%04X", port)) {
			inodes = append(inodes, fields[9])
		}
	}
	return inodes
}

// ownerOf finds a process that has a descriptor of the target.
func ownerOf(target string) (pid, name string) {
	processes, _ := procfs.AllProcs()
	for _, p := range processes {
		// Both calls fail for a process that has exited or cannot be inspected.
		if targets, _ := p.FileDescriptorTargets(); !slices.Contains(targets, target) {
			continue
		}
		if name, err := p.Comm(); err == nil {
			return strconv.Itoa(p.PID), name
		}
	}
	return "", ""
}

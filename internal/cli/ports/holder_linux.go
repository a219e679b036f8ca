package ports

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// Holder returns the local process that listens on a TCP address, or empty strings.
// /proc/net/tcp has the socket's inode, and the process has a descriptor for that
// inode. Only root can see other users' descriptors.
func Holder(addr string) (pid, name string) {
	host, text, err := net.SplitHostPort(addr)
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
		for _, inode := range listeningInodes(content, net.ParseIP(host), uint16(port)) {
			if pid, name := ownerOf("socket:[" + inode + "]"); pid != "" {
				return pid, name
			}
		}
	}
	return "", ""
}

// listeningInodes picks from a table in the form of /proc/net/tcp (proc_net(5))
// the sockets that listen on an address. A nil ip matches every host.
// procfs.NetTCP is deprecated, and rejects the whole table if one line is malformed.
func listeningInodes(table []byte, ip net.IP, port uint16) []string {
	const listen = "0A"
	var inodes []string
	for _, line := range bytes.Split(table, []byte("\n")) {
		// sl local_address rem_address st tx:rx tr:when retrnsmt uid timeout inode
		fields := strings.Fields(string(line))
		if len(fields) < 10 || fields[3] != listen {
			continue
		}
		host, samePort := strings.CutSuffix(fields[1], fmt.Sprintf(":%04X", port))
		if samePort && overlaps(ip, parseHost(host)) {
			inodes = append(inodes, fields[9])
		}
	}
	return inodes
}

// parseHost reads an IP address of that table, which consists of 32-bit words in the machine's byte order.
func parseHost(text string) (ip net.IP) {
	words, _ := hex.DecodeString(text)
	for ; len(words) >= 4; words = words[4:] {
		ip = binary.NativeEndian.AppendUint32(ip, binary.BigEndian.Uint32(words))
	}
	return ip
}

// overlaps reports whether two listeners on one port may conflict.
func overlaps(wanted, bound net.IP) bool {
	hasWildcard := wanted == nil || wanted.IsUnspecified() || bound.IsUnspecified()
	return hasWildcard || wanted.Equal(bound)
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

package setup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/cli/ports"
)

// A machine is the system on which a bundle is installed.
type machine struct {
	root    string                               // of its file system
	run     func(args ...string) (string, error) // returns a program's output, also if it fails
	isNamed func(name string) bool
	tryPort func(addr string) error // fails if nothing can listen there
}

func thisMachine() *machine {
	return &machine{root: "/", run: runProgram, isNamed: isThisMachine, tryPort: ports.Try}
}

// path returns where an absolute path of the machine is.
func (m *machine) path(name string) string { return filepath.Join(m.root, name) }

// read returns the content of a file, and whether it exists.
func (m *machine) read(name string) (content string, exists bool, err error) {
	content, info, err := readExisting(m.path(name))
	return content, info != nil, err
}

// groupID returns anyGroup if there is no such group.
func (m *machine) groupID(group access) int {
	line, err := m.run("getent", "group", string(group))
	if fields := strings.Split(line, ":"); err == nil && len(fields) > 2 {
		if id, err := strconv.Atoi(fields[2]); err == nil {
			return id
		}
	}
	return anyGroup
}

// programTimeout is longer than systemd's own limits for stopping and starting a service.
const programTimeout = 5 * time.Minute

func runProgram(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), programTimeout)
	defer cancel()
	program := args[0]
	if _, err := exec.LookPath(program); err != nil { // after su, PATH may lack root's programs
		program = "/usr/sbin/" + program
	}
	stdout, err := exec.CommandContext(ctx, program, args[1:]...).Output()
	output := strings.TrimSpace(string(stdout))
	if failure, ok := errors.AsType[*exec.ExitError](err); ok && len(failure.Stderr) > 0 {
		err = errors.New(strings.Join(strings.Fields(string(failure.Stderr)), " "))
	}
	if err != nil {
		return output, fmt.Errorf("%s: %w", strings.Join(args, " "), err)
	}
	return output, nil
}

const lookupTimeout = 10 * time.Second

// isThisMachine reports whether name is the host name, or leads to an address of this machine.
func isThisMachine(name string) bool {
	own, err := os.Hostname()
	if err == nil && strings.EqualFold(own, name) {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	addrs, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	local, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(addrs, func(addr netip.Addr) bool {
		return addr.IsLoopback() || slices.ContainsFunc(local, func(a net.Addr) bool {
			prefix, err := netip.ParsePrefix(a.String())
			return err == nil && prefix.Addr() == addr.Unmap()
		})
	})
}

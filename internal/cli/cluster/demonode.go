package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/freeport"
	"weensydb/internal/cli/serve"
)

const demoMemory = 256 << 20 // of each node, in bytes

// A demoNode is a server of the demo. It keeps its addresses when it is restarted.
type demoNode struct {
	id                           uint64
	shard                        *int   // nil without shards
	dir                          string // of the demo
	peer, weensy, memcache, http string
	args                         []string
	releases                     []func() // of the ports

	cmd    *exec.Cmd     // the last process; nil before the first
	exited chan struct{} // closed when cmd has exited
}

func (n *demoNode) dataDir() string {
	if n.shard != nil {
		return filepath.Join(n.dir, fmt.Sprintf("shard%d-node%d", *n.shard, n.id))
	}
	return filepath.Join(n.dir, fmt.Sprint("node", n.id))
}

func (n *demoNode) String() string  { return fmt.Sprint("node ", n.id, ofShard(n.shard)) }
func (n *demoNode) logFile() string { return n.dataDir() + ".log" }

func (n *demoNode) reservePorts() error {
	for _, addr := range []*string{&n.memcache, &n.weensy, &n.http, &n.peer} {
		reserved, release, err := freeport.Reserve()
		if err != nil {
			return err
		}
		*addr, n.releases = reserved, append(n.releases, release)
	}
	return nil
}

// configure builds the node's command line.
func (n *demoNode) configure(id uint64, keyFile string, founders []*demoNode) {
	n.id = id
	n.args = []string{
		"serve", "--dir", n.dataDir(), "--cluster", n.peer, "--cluster-key", keyFile, "--bootstrap", fmt.Sprint(len(founders)),
		"--memcache", n.memcache, "--weensy", n.weensy, "--http", n.http, "--memory", fmt.Sprint(demoMemory),
	}
	if n.shard != nil {
		n.args = append(n.args, "--shard", fmt.Sprint(*n.shard))
	}
	for _, other := range founders {
		n.args = append(n.args, "--join", other.peer)
	}
}

// start runs the server. It exits by itself if this process dies.
func (n *demoNode) start() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	log, err := os.OpenFile(n.logFile(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(program, n.args...)
	cmd.Stderr = log
	cmd.Env = append(slices.DeleteFunc(os.Environ(), isSetting), serve.TetherVariable+"=1")
	if _, err := cmd.StdinPipe(); err != nil { // cmd keeps it open until Wait returns
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	n.cmd, n.exited = cmd, exited
	go func() {
		cmd.Wait() // the result is in its ProcessState
		close(exited)
	}()
	return nil
}

// isSetting reports whether an environment entry would configure the server.
func isSetting(entry string) bool {
	entry = strings.ToUpper(entry) // Windows ignores case
	return strings.HasPrefix(entry, "WEENSYDB_") || strings.HasPrefix(entry, "NOTIFY_SOCKET=")
}

func (n *demoNode) hasExited() bool {
	return chans.IsClosed(n.exited)
}

func (n *demoNode) lastLogLine() string {
	log, _ := os.ReadFile(n.logFile())
	text := strings.TrimSpace(string(log))
	return strings.TrimPrefix(text[strings.LastIndexByte(text, '\n')+1:], "weensydb: ")
}

// close kills the server, whose data is about to be deleted, and releases its ports.
func (n *demoNode) close() {
	if n.cmd != nil {
		n.cmd.Process.Kill() // fails if it has exited
		<-n.exited
	}
	for _, release := range n.releases {
		release()
	}
}

func killCommand(pid int) string {
	if runtime.GOOS == "windows" {
		return fmt.Sprint("taskkill /F /PID ", pid)
	}
	return fmt.Sprint("kill -9 ", pid)
}

func sleepCommand() string {
	if runtime.GOOS == "windows" {
		return "timeout /T 60"
	}
	return "sleep 60"
}

//go:build linux

package rival

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/load"
)

// Programs says what is started.
type Programs struct {
	built bool // WeensyDB was built from Source

	WeensyDB  string // empty: Build makes it
	Source    string // folder of WeensyDB's source
	Memory    string // of WeensyDB
	Release   bool   // build it with the profile and the flags of a release
	Redis     string
	Memcached string
	Pogocache string
	Valkey    string
}

// AllFlags declares the flags that set p.
func (p *Programs) AllFlags(flags *flag.FlagSet) {
	p.WeensyFlags(flags)
	flags.StringVar(&p.Redis, "redis", "redis-server", "the Redis `program`")
	flags.StringVar(&p.Memcached, "memcached", "memcached", "the memcached `program`")
	flags.StringVar(&p.Pogocache, "pogocache", "pogocache", "the Pogocache `program`")
	flags.StringVar(&p.Valkey, "valkey", "valkey-server", "the Valkey `program`")
}

// WeensyFlags declares only the flags for WeensyDB.
func (p *Programs) WeensyFlags(flags *flag.FlagSet) {
	flags.StringVar(&p.WeensyDB, "weensydb", "", "the WeensyDB `program`; built from source if empty")
	flags.StringVar(&p.Source, "source", "..", "WeensyDB's source `directory`")
	flags.BoolVar(&p.Release, "release", false, "build WeensyDB as a release is, with profile-guided optimization")
	flags.StringVar(&p.Memory, "memory", "2G", "the --memory of WeensyDB")
}

// Build builds WeensyDB in dir, unless a program was given.
func (p *Programs) Build(dir string) error {
	if p.WeensyDB != "" {
		return nil
	}
	p.WeensyDB, p.built = filepath.Join(dir, "weensydb"), true
	if p.Release {
		return goBuild(p.Source, []string{"CGO_ENABLED=0"}, "-trimpath", "-pgo=deploy/release.pgo", "-o", p.WeensyDB, "./cmd/weensydb")
	}
	return GoBuild(p.Source, "./cmd/weensydb", p.WeensyDB)
}

// GoBuild builds a package of the module in dir as program, which is an absolute path.
func GoBuild(dir, pkg, program string) error { return goBuild(dir, nil, "-o", program, pkg) }

func goBuild(dir string, env []string, args ...string) error {
	cmd := exec.Command("go", append([]string{"build"}, args...)...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, out)
	}
	return nil
}

// A Rival is a server program with its arguments.
type Rival struct {
	Name     string
	Protocol load.Protocol
	Security handshake.Options // how clients connect
	words
	args func(dir, port string) []string // the program is the first
}

// words are what a server is asked beside the load.
type words struct {
	ping, pong     string // pong is how the answer begins
	count, counted string // the number of items, and what comes before it
	save, saved    string // has it write a snapshot
	saving         string // asks whether it still does; empty: it answers when it does not
}

var textWords = words{
	ping: "version\r\n", pong: "VERSION",
	count: "stats\r\n", counted: "STAT curr_items ",
	save: "snapshot\r\n", saved: "SNAPSHOT ",
}

var redisWords = words{
	ping: "PING\r\n", pong: "+PONG",
	count: "DBSIZE\r\n", counted: ":",
	save: "BGREWRITEAOF\r\n", saved: "+Background append only file rewriting started",
	saving: "INFO persistence\r\n",
}

// Weensy is "weensydb serve" with more arguments. It has a directory, unless it is
// a --cache.
func (p *Programs) Weensy(name string, more ...string) Rival {
	return Rival{name, load.Classic, handshake.Options{}, textWords, func(dir, port string) []string {
		args := []string{p.WeensyDB, "serve", "--memcache", "127.0.0.1:" + port, "--weensy", "", "--memory", p.Memory}
		if !strings.Contains(strings.Join(more, " "), "--cache") {
			args = append(args, "--dir", filepath.Join(dir, "weensydb"))
		}
		return append(args, more...)
	}}
}

// RedisServer is a Redis with more arguments. It writes nothing unless they say so.
func (p *Programs) RedisServer(name string, more ...string) Rival {
	return respServer(p.Redis, name, more)
}

// ValkeyServer is a Valkey with more arguments. It writes nothing unless they say so.
func (p *Programs) ValkeyServer(name string, more ...string) Rival {
	return respServer(p.Valkey, name, more)
}

func respServer(program, name string, more []string) Rival {
	return Rival{name, load.Redis, handshake.Options{}, redisWords, func(dir, port string) []string {
		return append([]string{program, "--bind", "127.0.0.1", "--port", port, "--dir", dir, "--save", ""}, more...)
	}}
}

// PogocacheServer is a Pogocache with more arguments, used with memcached's text protocol.
func (p *Programs) PogocacheServer(name string, more ...string) Rival {
	return Rival{name, load.Classic, handshake.Options{}, textWords, func(_, port string) []string {
		return append([]string{p.Pogocache, "-h", "127.0.0.1", "-p", port}, more...)
	}}
}

// MemcachedServer is a memcached with more arguments.
func (p *Programs) MemcachedServer(name string, more ...string) Rival {
	return Rival{name, load.Classic, handshake.Options{}, textWords, func(_, port string) []string {
		args := []string{p.Memcached, "-l", "127.0.0.1", "-p", port, "-U", "0"}
		if os.Getuid() == 0 {
			args = append(args, "-u", "root") // it asks for that
		}
		return append(args, more...)
	}}
}

// WeensyMemcached is "weensydb memcached" with more arguments.
func (p *Programs) WeensyMemcached(name string, more ...string) Rival {
	return Rival{name, load.Classic, handshake.Options{}, textWords, func(_, port string) []string {
		return append([]string{p.WeensyDB, "memcached", "-l", "127.0.0.1", "-p", port}, more...)
	}}
}

// Parse returns the server that a flag describes as NAME,PROTOCOL,COMMAND. The command is split
// at spaces. In it, {port} stands for the port on 127.0.0.1 and {dir} for an empty directory.
func Parse(description string) (Rival, error) {
	fields := strings.SplitN(description, ",", 3)
	if len(fields) < 3 || fields[0] == "" || !strings.Contains(fields[2], "{port}") {
		return Rival{}, fmt.Errorf("%q is not NAME,PROTOCOL,COMMAND with {port} in the command", description)
	}
	r := Rival{Name: fields[0], Protocol: load.Protocol(fields[1]), args: func(dir, port string) []string {
		args := strings.Fields(fields[2])
		for i := range args {
			args[i] = strings.NewReplacer("{port}", port, "{dir}", dir).Replace(args[i])
		}
		return args
	}}
	switch r.Protocol {
	case load.Classic, load.Meta, load.Binary:
		r.words = textWords
	case load.Redis:
		r.words = redisWords
		r.saving = "" // it may lack INFO
	default:
		return Rival{}, fmt.Errorf("protocol %q is not memcache, meta, binary or redis", fields[1])
	}
	return r, nil
}

// Program returns the path or name of r's program.
func (r Rival) Program() string { return r.args("", "")[0] }

// CommandLine returns r's command without the program's directory, for a report.
func (r Rival) CommandLine() string {
	args := r.args("DIR", "PORT")
	args[0] = filepath.Base(args[0])
	return Command(args...)
}

// Find returns an error that says why a program cannot be measured, or nil.
func Find(program string) error {
	if program == "" {
		return errors.New("no program given")
	}
	if _, err := exec.LookPath(program); err != nil {
		return fmt.Errorf("%s not found", program)
	}
	return nil
}

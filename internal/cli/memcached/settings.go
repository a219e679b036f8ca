package memcached

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/docker/go-units"

	"weensydb"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/serve"
	"weensydb/internal/engine"
	"weensydb/internal/server/endpoint"
	"weensydb/internal/storage/store"
)

// settings are what the flags ask for.
type settings struct {
	config     config.Settings
	files      weensydb.SecurityFiles
	listen     []address
	listeners  []endpoint.Listener // of these addresses, once they are open
	port       int
	socket     string
	protocol   string // a key of protocols, or ""
	minTLS     int    // the minor version
	http       string
	rpc        bool
	itemMemory int64 // bytes

	threads, verbosity, idleSeconds, verifyMode int
	daemon, sasl, tls, json                     bool
	user, users, pidFile, logFile, quotaFile    string

	print    func() string // the output of -h, -V or -i, which replaces the server
	place    string        // of the flag that is being applied
	given    []string      // the long names of the flags that were used
	skipped  []use         // in a file
	notices  []string
	mistakes []error
}

// parse reads a command line. The flags of --config files come first, so that the others
// override them.
func parse(args []string) *settings {
	s := &settings{port: 11211, minTLS: defaultMinTLS, itemMemory: 64 << 20, config: config.Settings{MaxConns: 1024, MaxItemSize: 1 << 20, SocketMode: 0o700}}
	var uses []use
	uses, s.mistakes = getopt(args, "")
	for _, u := range uses {
		if u.flag.long == "config" {
			s.readConfig(u)
		}
	}
	for _, u := range uses {
		s.apply(u)
	}
	return s
}

func (s *settings) apply(u use) {
	s.place, s.given = u.place, append(s.given, u.flag.long)
	s.treat(u.flag.treatment, u.label, u.value)
}

func (s *settings) treat(t treatment, label, value string) {
	switch {
	case t.ignored != "":
		s.notices = append(s.notices, label+" has no effect: "+t.ignored)
	case t.refused != "":
		s.wrong(label, errors.New("not supported: "+t.refused))
	default:
		s.wrong(label, t.apply(s, value))
	}
}

// wrong records err, if any.
func (s *settings) wrong(label string, err error) {
	if err != nil {
		s.mistakes = append(s.mistakes, fmt.Errorf("%s: %w", label, err))
	}
}

// options checks the settings against each other, loads the security files, and returns the
// server to run. It is valid only if there are no mistakes.
func (s *settings) options(getenv func(string) string) *serve.Options {
	s.checkSSD()
	s.checkEviction()
	o := &serve.Options{Config: s.config, Threads: s.threads, HTTP: s.http, JSON: s.json, Level: slog.LevelWarn}
	o.Config.Cache = o.Config.Dir == ""
	o.Config.IdleTimeout = time.Duration(s.idleSeconds) * time.Second
	o.Config.DrainTimeout = config.Default().DrainTimeout
	if o.Config.Cache && o.Config.Durability != "" {
		s.wrong("--durability", errors.New("needs --dir"))
	}
	if o.Config.Cache && o.Config.ShortTouches {
		s.wrong("--short-touches", errors.New("needs --dir"))
	}
	o.Config.ShortTouches = !o.Config.Cache
	o.Config.Durability = cmp.Or(o.Config.Durability, weensydb.DurabilityAlways)
	if s.verbosity > 0 {
		o.Level = slog.LevelInfo
	}
	if s.verbosity > 1 {
		s.notices = append(s.notices, "-vv has the effect of -v: requests are not logged")
	}
	if s.logFile != "" && !s.daemon {
		s.notices = append(s.notices, "logfile has no effect without -d on the command line: the log goes to standard error")
	}

	_, items := config.MemoryFor(s.itemMemory, o.Config.MaxItemSize)
	if o.Config.Memory, o.Config.MemoryForItems = items, true; items > s.itemMemory {
		s.notices = append(s.notices, fmt.Sprintf("-m %d is raised to %s, the minimum for a max item size of %s",
			s.itemMemory>>20, units.BytesSize(float64(items)), units.BytesSize(float64(o.Config.MaxItemSize))))
	}

	if o.Config.Cache {
		o.MemoryTarget = func(items int64) int64 { return memoryTarget(items, o.Config.MaxItemSize) }
	}

	s.chooseUsers(getenv)
	s.checkEnvironment(getenv)
	if o.TLS = s.tlsPolicy(); s.checkTLS() {
		s.mistakes = exit.JoinMistakes(s.mistakes, o.LoadSecurity(s.files))
	}
	s.mistakes = exit.JoinMistakes(s.mistakes, o.LoadQuotas(s.quotaFile))
	authenticates := s.users != "" || s.verifyMode > 1
	if s.http != "" {
		s.wrong("--http "+s.http, serve.CheckHTTP(s.http, authenticates || o.Config.Insecure))
		skipsCertificates := s.verifyMode < 2 && s.listensWith(auth.RequiredCert)
		if o.NoRPC = !s.rpc && (skipsCertificates || !authenticates && (s.socket != "" || serve.IsExposed(s.http))); o.NoRPC {
			s.notices = append(s.notices, serve.RPCWithheld)
		}
	}
	s.chooseListeners(o)
	s.noteUnusedFlags()
	s.mistakes = exit.JoinMistakes(s.mistakes, o.Config.Validate())
	o.Warnings = append(o.Warnings, s.notices...)
	return o
}

// checkEviction reports an --evict that the other flags contradict, and removes it, so that Validate
// does not report it again.
func (s *settings) checkEviction() {
	c := &s.config
	var problem string
	switch {
	case c.Evict == "", c.NoEviction && c.Evict == weensydb.EvictNone:
		return
	case new(store.Eviction).UnmarshalText([]byte(c.Evict)) != nil:
		problem = "must be none, expiring or any"
	case c.NoEviction:
		problem = "contradicts -M, which disables eviction"
	case c.Dir == "" && c.Evict != weensydb.EvictAny:
		problem = "needs --dir: a cache evicts any item, or none with -M"
	default:
		return
	}
	s.wrong("--evict "+textio.Excerpt(string(c.Evict), exit.MaxExcerpt), errors.New(problem))
	c.Evict = ""
}

// memoryTarget keeps a margin below the documented memory of a cache, because the garbage
// collector's limit is soft.
func memoryTarget(items, maxItemSize int64) int64 {
	return engine.ProcessMemory(items, maxItemSize) - items/32
}

// chooseListeners follows memcached: -s disables TCP, and so does -p 0, even for an address
// with its own port.
func (s *settings) chooseListeners(o *serve.Options) {
	switch {
	case s.socket != "":
		o.Listen = s.listenOnSocket
		if len(s.listen) > 0 {
			s.notices = append(s.notices, "-l has no effect: -s disables TCP")
		}
		return
	case s.port == 0:
		s.wrong("-p 0", errors.New("disables TCP, so -s is required"))
		return
	}
	if len(s.listen) == 0 {
		s.listen = []address{{host: "127.0.0.1", port: defaultPort}}
		o.Warnings = append(o.Warnings, "without -l, only this machine or container can connect; memcached's default is -l 0.0.0.0,::")
	}
	var addrs []address
	for _, a := range s.listen {
		if a.port == defaultPort {
			a.port = max(s.port, 0)
		}
		a.protocol = cmp.Or(a.protocol, s.protocol)
		if slices.Contains(addrs, a) {
			continue
		}
		addrs = append(addrs, a)
		if s.users == "" && cmp.Or(a.tls, o.TLS.Mode) != auth.RequiredCert && serve.IsExposed(a.String()) {
			s.notices = append(s.notices, a.String()+" is reachable from other machines without authentication: anyone who can connect can read and write all data")
		}
	}
	o.Listen = func() (_ []endpoint.Listener, err error) {
		s.listeners, err = listenOn(addrs)
		return s.listeners, err
	}
}

package memcached

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"weensydb"
	"weensydb/internal/base/quantity"
	"weensydb/internal/cli/serve"
)

// A treatment is what WeensyDB does with a flag or an extended option.
type treatment struct {
	apply   func(s *settings, value string) error // if it is honored
	ignored string                                // why it has no effect; it is logged
	refused string                                // why it is an error
}

func ignored(why string) treatment { return treatment{ignored: why} }
func refused(why string) treatment { return treatment{refused: why} }

func honored(apply func(*settings, string) error) treatment { return treatment{apply: apply} }

// always is for a request that WeensyDB meets without being asked.
var always = honored(func(*settings, string) error { return nil })

func enables(field func(*settings) *bool) treatment {
	return honored(func(s *settings, _ string) error { *field(s) = true; return nil })
}

func stores(field func(*settings) *string) treatment {
	return honored(func(s *settings, value string) error {
		if *field(s) = value; value == "" {
			return errors.New("missing value")
		}
		return nil
	})
}

func counts(least, most int, field func(*settings) *int) treatment {
	return honored(func(s *settings, value string) error {
		n, err := strconv.Atoi(value)
		if err != nil || n < least || n > most {
			return fmt.Errorf("must be an integer from %d to %d", least, most)
		}
		*field(s) = n
		return nil
	})
}

// only is for a setting of which WeensyDB supports one value.
func only(supported, why string) treatment {
	return honored(func(_ *settings, value string) error {
		if value != supported {
			return fmt.Errorf("only %s is supported: %s", supported, why)
		}
		return nil
	})
}

func prints(text func() string) treatment {
	return honored(func(s *settings, _ string) error { s.print = text; return nil })
}

// A flag is one of memcached's flags, or, without a short form, one that WeensyDB adds.
type flag struct {
	short rune
	long  string
	value string // its placeholder; "": it takes none
	help  string // if it is honored
	treatment
}

const (
	noSlabs  = "there are no slab classes"
	maxCount = 1<<31 - 1
)

// flags has every flag of memcached 1.6.18 to 1.6.45. It is set in init because -h prints it.
var flags []flag

func init() {
	flags = []flag{
		{'p', "port", "PORT", "TCP port; 0 disables TCP, and -1 selects a free port. Default: 11211.", counts(-1, 65535, func(s *settings) *int { return &s.port })},
		{'l', "listen", "ADDR", "Host or host:port. Repeatable, or comma-separated. Default: 127.0.0.1.", honored((*settings).addListen)},
		{'s', "unix-socket", "PATH", "Listen on this Unix socket instead of TCP.", stores(func(s *settings) *string { return &s.socket })},
		{'a', "unix-mask", "MODE", "Permissions of the socket, in octal. Default: 0700.", honored(func(s *settings, value string) (err error) {
			s.config.SocketMode, err = serve.ParseSocketMode(value)
			return err
		})},
		{'U', "udp-port", "0", "Only 0: there is no UDP.", only("0", "there is no UDP listener")},
		{'B', "protocol", "NAME", "Accept only ascii (text and meta), only binary, or both. Default: auto.", honored((*settings).setProtocol)},
		{'m', "memory-limit", "MIB", "Memory for items, in MiB. Default: 64.", honored((*settings).setMemory)},
		{'M', "disable-evictions", "", "Reject writes instead of evicting when memory is full.", enables(func(s *settings) *bool { return &s.config.NoEviction })},
		{'e', "memory-file", "FILE", "Save the cache here on Ctrl-C, SIGUSR1 or SIGTERM, and restore it at startup.", stores(func(s *settings) *string { return &s.config.CacheFile })},
		{'I', "max-item-size", "SIZE", "Maximum item size, from 1k to 512m. Default: 1m.", honored((*settings).setMaxItemSize)},
		{'c', "conn-limit", "N", "Maximum open connections. Default: 1024.", counts(1, maxCount, func(s *settings) *int { return &s.config.MaxConns })},
		{'t', "threads", "N", "Maximum threads that run at once. Default: the number of CPUs.", counts(1, 1024, func(s *settings) *int { return &s.threads })},
		{'d', "daemon", "", "Run in the background; exit once the server listens.", enables(func(s *settings) *bool { return &s.daemon })},
		{'u', "user", "NAME", "If started as root, run as this user.", stores(func(s *settings) *string { return &s.user })},
		{'P', "pidfile", "FILE", "Write the process ID to this file, and remove it at exit.", stores(func(s *settings) *string { return &s.pidFile })},
		{'v', "verbose", "", "Log INFO messages too. With -d, keep standard error open.", honored(func(s *settings, _ string) error { s.verbosity++; return nil })},
		{'F', "disable-flush-all", "", "Reject flush_all and delete_prefix.", enables(func(s *settings) *bool { return &s.config.DisableFlush })},
		{'X', "disable-dumping", "", "Reject the commands that list keys, and backups.", enables(func(s *settings) *bool { return &s.config.DisableDump })},
		{'Y', "auth-file", "FILE", "Require a login. FILE has user:password lines, or is from 'weensydb user'.", stores(func(s *settings) *string { return &s.users })},
		{'S', "enable-sasl", "", "Require a login, with the users of -Y or of $MEMCACHED_SASL_PWDB.", enables(func(s *settings) *bool { return &s.sasl })},
		{'Z', "enable-ssl", "", "Require TLS. Needs -o ssl_chain_cert=FILE.", enables(func(s *settings) *bool { return &s.tls })},
		{'o', "extended", "LIST", "Comma-separated extended options; see below.", honored((*settings).applyExtended)},
		{'h', "help", "", "Show this help.", prints(help)},
		{'V', "version", "", "Print the version.", prints(versionLine)},
		{'i', "license", "", "Name the license.", prints(func() string { return versionLine() + "WeensyDB is distributed under the MIT License.\n" })},

		{0, "config", "FILE", "Read flags from a file in the format of Debian's memcached.conf.", always}, // parse reads it
		{0, "dir", "DIR", "Keep the data in this directory. Without --evict, a full server then rejects writes.", stores(func(s *settings) *string { return &s.config.Dir })},
		{0, "durability", "MODE", "With --dir: always, interval or none. Default: always.", stores(func(s *settings) *string { return (*string)(&s.config.Durability) })},
		{0, "evict", "POLICY", "With --dir: evict none, expiring (items with a TTL) or any. Default: none.", stores(func(s *settings) *string { return (*string)(&s.config.Evict) })},
		{0, "short-touches", "", "With --dir: log a touch without the value, which is the default.", enables(func(s *settings) *bool { return &s.config.ShortTouches })},
		{0, "quota-file", "FILE", "Give key prefixes the memory quotas in this file, as lines 'PREFIX SIZE'.", stores(func(s *settings) *string { return &s.quotaFile })},
		{0, "http", "ADDR", "Serve the RPC API, the web console, metrics and health checks at this host:port.", stores(func(s *settings) *string { return &s.http })},
		{0, "rpc", "", "Serve the RPC API and the console even without users, with -s or a non-loopback --http.", enables(func(s *settings) *bool { return &s.rpc })},
		{0, "insecure", "", "Allow a non-loopback --http without users or a client CA.", enables(func(s *settings) *bool { return &s.config.Insecure })},
		{0, "log-format", "FORMAT", "text or json. Default: text.", honored(func(s *settings, value string) error {
			if s.json = value == "json"; !s.json && value != "text" {
				return errors.New("must be text or json")
			}
			return nil
		})},

		{'f', "slab-growth-factor", "N", "", ignored(noSlabs)},
		{'n', "slab-min-size", "N", "", ignored(noSlabs)},
		{'L', "enable-largepages", "", "", ignored("huge pages are requested automatically")},
		{'R', "max-reqs-per-event", "N", "", ignored("a long pipeline yields automatically")},
		{'b', "listen-backlog", "N", "", ignored("the backlog is the system's maximum")},
		{'C', "disable-cas", "", "", ignored("CAS is always available")},
		{'D', "", "CHAR", "", ignored("the delimiter of key prefixes is not configurable")},
		{'W', "disable-watch", "", "", ignored("there is no log watcher; -X rejects WeensyDB's own watch of a prefix")},
		{'N', "napi-ids", "N", "", ignored("connections are assigned to threads by load")},
		{'k', "lock-memory", "", "", ignored("memory is not locked; disable swap for the service instead")},
		{'r', "enable-coredumps", "", "", ignored("a crash prints stack traces; for a core file, set GOTRACEBACK=crash and ulimit -c")},

		{'A', "enable-shutdown", "", "", refused("clients cannot stop the server; press Ctrl-C or, on Unix, send SIGTERM instead")},
	}
}

// setMemory also accepts the suffix m, which memcached skips. It would read 2g as 2 MiB.
func (s *settings) setMemory(value string) error {
	number := strings.ToLower(value)
	for _, unit := range []string{"m", "mb", "mi", "mib"} {
		number = strings.TrimSuffix(number, unit)
	}
	n, err := strconv.ParseInt(number, 10, 32)
	if err != nil || n <= 0 {
		return errors.New("must be a positive number of megabytes, such as 64 or 4096")
	}
	s.itemMemory = n << 20
	return nil
}

func (s *settings) setMaxItemSize(value string) error {
	n, err := quantity.Size(value)
	if err != nil || n < weensydb.MinMaxItemSize || n > weensydb.MaxMaxItemSize {
		return errors.New("must be a size from 1k to 512m")
	}
	s.config.MaxItemSize = n
	return nil
}

package serve

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config"
	"weensydb/internal/base/quantity"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
)

// A reader understands settings and collects mistakes.
type reader struct {
	settings settings
	mistakes []error
}

// options understands the settings, all of them, and lists what is wrong.
func (s settings) options() (*Options, []error) {
	r := &reader{settings: s}
	o := &Options{Threads: int(r.count("threads")), Pprof: r.onOff("pprof"), JSON: r.isJSON()}
	o.shutdownDelay = r.duration("shutdown-delay", true)
	o.Config = config.Settings{
		Weensy:          r.addresses("weensy"),
		Memcache:        r.addresses("memcache"),
		Dir:             r.text("dir"),
		Durability:      r.durability(),
		Evict:           r.eviction(),
		RetainLog:       r.size("retain-log", 0),
		ShortTouches:    r.text("short-touches") == "" || r.onOff("short-touches"),
		MaxBackupAge:    r.duration("max-backup-age", true),
		Cache:           r.onOff("cache"),
		CacheFile:       r.text("cache-file"),
		SSD:             r.ssd(),
		Memory:          r.size("memory", 0),
		MaxItemSize:     r.size("max-item-size", 0),
		MaxConnsPerAddr: int(r.optionalCount("max-conns-per-addr")),
		MaxConnsPerUser: int(r.optionalCount("max-conns-per-user")),
		MaxConns:        int(r.count("max-conns")),
		IdleTimeout:     r.duration("idle-timeout", true),
		RequestTimeout:  r.duration("request-timeout", false),
		WriteTimeout:    r.duration("write-timeout", false),
		DrainTimeout:    r.duration("drain-timeout", false),
		Allow:           r.prefixes("allow"),
		Insecure:        r.onOff("insecure"),
		DisableFlushAll: r.onOff("disable-flush"),
		SocketMode:      r.socketMode(),
		SlowThreshold:   r.duration("slow-threshold", false),
	}
	if r.text("memory") == "" {
		o.setDefaultMemory(readMemoryLimits())
	}
	if len(o.Config.Weensy)+len(o.Config.Memcache) == 0 {
		r.mistake("--weensy and --memcache are both disabled: at least one listener is required")
	}
	files := weensydb.SecurityFiles{
		TLSCert: r.text("tls-cert"), TLSKey: r.text("tls-key"), TLSClientCA: r.text("tls-client-ca"), AuthFile: r.text("auth-file"),
	}
	o.TLS.Mode = r.tlsMode(files)
	r.mistakes = exit.JoinMistakes(r.mistakes, o.LoadSecurity(files), o.LoadQuotas(r.text("quota-file")))
	// The address checks follow what was asked for, so that a broken file is one error.
	checked := o.Config
	checked.Insecure = checked.Insecure || files.AuthFile != "" || files.TLSClientCA != ""
	r.http(o, checked.Insecure)
	r.rpc(o, files.AuthFile != "" || files.TLSClientCA != "")
	r.member(o)
	r.warnUnused(o)
	return o, exit.JoinMistakes(r.mistakes, checked.Validate())
}

func (r *reader) tlsMode(files weensydb.SecurityFiles) auth.TLSMode {
	if !r.onOff("tls-cert-optional") {
		return auth.DefaultTLS
	}
	if files.TLSClientCA == "" || files.AuthFile == "" {
		r.wrong("tls-cert-optional", "needs --tls-client-ca to verify certificates, and --auth-file for clients without one")
	}
	return auth.OptionalCert
}

// http sets the HTTP listener. The default address is optional even if it is named,
// because earlier versions accepted it there without listening on it.
func (r *reader) http(o *Options, mayExpose bool) {
	if r.settings["http"].given || !r.settings["weensy"].given && !r.settings["memcache"].given {
		o.HTTP = strings.TrimSpace(r.text("http"))
	}
	o.httpOptional = o.HTTP == remote.DefaultHTTP
	if o.HTTP != "" {
		if err := CheckHTTP(o.HTTP, mayExpose); err != nil {
			r.wrong("http", "%w", err)
		}
	}
	if slices.Contains(slices.Concat(o.Config.Weensy, o.Config.Memcache), o.HTTP) && !strings.HasSuffix(o.HTTP, ":0") {
		if o.httpOptional {
			o.Warnings = append(o.Warnings, "the HTTP listener is off: another listener has its address, "+o.HTTP)
			o.HTTP = ""
		} else {
			r.wrong("http", "another listener has this address")
		}
	}
	o.Names = r.onOff("metrics-names")
	if o.Names && o.HTTP == "" {
		r.wrong("metrics-names", "needs an HTTP listener: set --http")
	}
	if o.Pprof && o.HTTP == "" {
		r.wrong("pprof", "needs an HTTP listener: set --http")
	}
}

// rpc decides whether the HTTP listener serves data. Unless asked to, it does not do so for clients
// that have no other access, because it may have been opened only for monitoring.
func (r *reader) rpc(o *Options, authenticates bool) {
	switch {
	case r.text("rpc") != "":
		if o.NoRPC = !r.onOff("rpc"); !o.NoRPC && o.HTTP == "" {
			r.wrong("rpc", "needs an HTTP listener: set --http")
		}
	case o.HTTP != "" && !authenticates && widensAccess(o.HTTP, slices.Concat(o.Config.Weensy, o.Config.Memcache)):
		o.NoRPC, o.Warnings = true, append(o.Warnings, RPCWithheld)
	}
}

func (r *reader) isJSON() bool {
	format := r.text("log-format")
	if format != "text" && format != "json" {
		r.wrong("log-format", "must be text or json")
	}
	return format == "json"
}

func (r *reader) socketMode() fs.FileMode {
	if r.text("socket-mode") == "" {
		return 0
	}
	mode, err := ParseSocketMode(r.text("socket-mode"))
	if err != nil {
		r.wrong("socket-mode", "%w", err)
	}
	return mode
}

// ParseSocketMode parses the permissions of a Unix socket, as chmod writes them.
func ParseSocketMode(text string) (fs.FileMode, error) {
	mode, err := strconv.ParseUint(text, 8, 9)
	if err != nil || mode == 0 {
		return 0, errors.New("must be octal permissions from 1 to 777, such as 0660")
	}
	return fs.FileMode(mode), nil
}

func (r *reader) mistake(format string, args ...any) {
	r.mistakes = append(r.mistakes, fmt.Errorf(format, args...))
}

// wrong reports a setting by where it was found.
func (r *reader) wrong(name, format string, args ...any) {
	r.mistake("%s: %w", textio.Excerpt(r.settings[name].label, exit.MaxExcerpt), fmt.Errorf(format, args...))
}

func (r *reader) text(name string) string { return r.settings[name].texts[0] }

// list gives the parts of a setting that can be repeated. Empty ones mean
// nothing, so that a list can be emptied.
func (r *reader) list(name string) []string {
	var parts []string
	for _, text := range r.settings[name].texts {
		if text = strings.TrimSpace(text); text != "" {
			parts = append(parts, text)
		}
	}
	return parts
}

// addresses checks ports, which Validate does not; the rest it does.
func (r *reader) addresses(name string) []string {
	addrs := r.list(name)
	for _, addr := range addrs {
		_, port, err := net.SplitHostPort(addr)
		if err != nil || strings.HasPrefix(addr, "unix:") {
			continue
		}
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			r.wrong(name, "invalid port %q: must be a number from 0 to 65535", port)
		}
	}
	return addrs
}

func (r *reader) durability() weensydb.Durability {
	switch d := weensydb.Durability(r.text("durability")); d {
	case weensydb.DurabilityAlways, weensydb.DurabilityInterval, weensydb.DurabilityNone:
		return d
	}
	r.wrong("durability", "must be always, interval or none")
	return weensydb.DurabilityAlways
}

func (r *reader) eviction() weensydb.Eviction {
	policy := weensydb.Eviction(r.text("evict"))
	isCache, _ := strconv.ParseBool(r.text("cache"))
	switch {
	case policy == "", policy == weensydb.EvictAny:
	case policy != weensydb.EvictNone && policy != weensydb.EvictExpiring:
		r.wrong("evict", "must be none, expiring or any")
		return ""
	case isCache:
		r.wrong("evict", "a cache evicts any item: remove this setting or --cache")
		return ""
	}
	return policy
}

func (r *reader) onOff(name string) bool {
	text := r.text(name)
	if text == "" {
		return false
	}
	on, err := strconv.ParseBool(text)
	if err != nil {
		r.wrong(name, "must be true or false")
	}
	return on
}

// size reads bytes; an empty text stands for otherwise.
func (r *reader) size(name string, otherwise int64) int64 {
	text := r.text(name)
	if text == "" {
		return otherwise
	}
	n, err := quantity.Size(text)
	if err != nil || n == 0 {
		r.wrong(name, "must be a size such as 512MiB or 4G")
		return 0
	}
	return n
}

// optionalCount is count for a limit that 0 turns off.
func (r *reader) optionalCount(name string) int64 {
	if r.text(name) == "0" {
		return 0
	}
	return r.count(name)
}

// count reads a number above 0; an empty text stands for 0.
func (r *reader) count(name string) int64 {
	text := r.text(name)
	if text == "" {
		return 0
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n <= 0 {
		r.wrong(name, "must be a positive integer")
		return 0
	}
	return n
}

func (r *reader) duration(name string, zero bool) time.Duration {
	d, err := quantity.Duration(r.text(name))
	switch {
	case err != nil:
		r.wrong(name, "%w", err)
	case d < 0 || d == 0 && !zero:
		r.wrong(name, "must be a positive duration")
	default:
		return d
	}
	return 0
}

func (r *reader) prefixes(name string) []netip.Prefix {
	var prefixes []netip.Prefix
	for _, text := range r.list(name) {
		for part := range strings.SplitSeq(text, ",") {
			prefix, err := parseNetwork(strings.TrimSpace(part))
			if err != nil {
				r.wrong(name, "invalid network %q: use a form such as 10.0.0.0/8 or 192.0.2.7", part)
				continue
			}
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}

// parseNetwork parses a CIDR block, or a single address as the block that holds only it.
func parseNetwork(text string) (netip.Prefix, error) {
	prefix, err := netip.ParsePrefix(text)
	if addr, bad := netip.ParseAddr(strings.Trim(text, "[]")); bad == nil && addr.Zone() == "" {
		prefix, err = addr.Prefix(addr.BitLen())
	}
	const mappedBits = 96 // of ::ffff:0:0/96; clients are matched by their IPv4 address
	if prefix.Addr().Is4In6() && prefix.Bits() >= mappedBits {
		prefix = netip.PrefixFrom(prefix.Addr().Unmap(), prefix.Bits()-mappedBits)
	}
	return prefix.Masked(), err
}

package serve

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/quantity"
	"weensydb/internal/textio"
)

// options are what serve does.
type options struct {
	config   weensydb.Config
	threads  int   // 0: leave the scheduler alone
	gcLimit  int64 // bytes; 0: leave the collector alone
	warnings []string
}

// A reader understands settings and collects mistakes.
type reader struct {
	settings settings
	mistakes []error
}

// options understands the settings, all of them, and lists what is wrong.
func (s settings) options() (*options, []error) {
	r := &reader{settings: s}
	usable := usableMemory()
	o := &options{threads: int(r.count("threads")), gcLimit: collectorLimit(usable)}
	o.config = weensydb.Config{
		Weensy:          r.addresses("weensy"),
		Memcache:        r.addresses("memcache"),
		Dir:             r.text("dir"),
		Durability:      r.durability(),
		Cache:           r.onOff("cache"),
		Memory:          r.size("memory", defaultMemory(usable)),
		MaxItemSize:     r.size("max-item-size", 0),
		MaxConnsPerAddr: int(r.optionalCount("max-conns-per-addr")),
		MaxConns:        int(r.count("max-conns")),
		IdleTimeout:     r.duration("idle-timeout", true),
		RequestTimeout:  r.duration("request-timeout", false),
		WriteTimeout:    r.duration("write-timeout", false),
		DrainTimeout:    r.duration("drain-timeout", false),
		Allow:           r.prefixes("allow"),
		Insecure:        r.onOff("insecure"),
	}
	r.refuseAbsent()
	if len(o.config.Weensy)+len(o.config.Memcache) == 0 {
		r.mistake("--weensy and --memcache are both disabled: at least one listener is required")
	}
	r.mistakes = exit.JoinMistakes(r.mistakes, o.config.Validate())
	o.warn(usable)
	return o, r.mistakes
}

// refuseAbsent names what is asked for and does not exist yet.
func (r *reader) refuseAbsent() {
	for _, absent := range []struct{ name, feature string }{
		{"tls-cert", "TLS"}, {"tls-key", "TLS"}, {"tls-client-ca", "TLS"}, {"auth-file", "authentication"},
	} {
		if r.text(absent.name) != "" {
			r.wrong(absent.name, "%s is not supported yet; remove this setting", absent.feature)
		}
	}
	if http := r.text("http"); http != "" && http != remote.DefaultHTTP {
		r.wrong("http", "the web console is not supported yet; remove this setting")
	}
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

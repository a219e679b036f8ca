// Package registry stores the name service in a database. Package naming and the RPC API share it.
//
// An endpoint is registered while the lock services/NAME/ADDR is held. A lock's lease runs on a
// monotonic clock and survives a failover, and locks can be listed without a scan of all items.
// The item with the same key holds the load as a decimal number; without it, the load is 0. Every
// registration and deregistration ends with a change of that item, which notifies the watchers.
package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/client"
	"weensydb/internal/base/errs"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// Reader is the part of a database that resolves names.
type Reader interface {
	Locks(ctx context.Context, prefix string) ([]client.HeldLock, error)
	GetMulti(ctx context.Context, keys ...string) (map[string]client.Item, error)
	Watch(ctx context.Context, prefix string, options ...client.WatchOption) iter.Seq2[client.Event, error]
}

// Writer is the part of a database that registers endpoints.
type Writer interface {
	Locks(ctx context.Context, prefix string) ([]client.HeldLock, error)
	Coordinate(ctx, patience context.Context, r *wire.Coordination) (lowlevel.Answer, error)
	Set(ctx context.Context, key string, value []byte, options ...client.Option) error
	Delete(ctx context.Context, key string) error
}

// An Endpoint is one server of a service.
type Endpoint struct {
	Addr string
	Load uint32
	TTL  time.Duration
}

// A Service is a name with its endpoints, least loaded first.
type Service struct {
	Name      string
	Endpoints []Endpoint
}

// ErrInvalid means that a name, an address or a TTL is not valid.
var ErrInvalid = errors.New("invalid argument")

func invalid(format string, args ...any) error {
	return errs.Detail(ErrInvalid, fmt.Sprintf(format, args...))
}

// explain describes the error that a cache gives for locks.
func explain(err error) error {
	if errors.Is(err, client.ErrNoLog) {
		return errs.Detail(err, "the name service needs a write-ahead log, but the database is a cache (--cache)")
	}
	return err
}

// Permanent reports whether a call that has failed with err is not worth repeating.
func Permanent(err error) bool {
	final := []error{ErrInvalid, client.ErrNoLog, client.ErrDenied, client.ErrAuth, client.ErrClosed}
	return slices.ContainsFunc(final, func(f error) bool { return errors.Is(err, f) })
}

// The limits of a registration. A name and an address together fit into a key.
const (
	maxName    = 100
	maxAddr    = 140
	minTTL     = 100 * time.Millisecond
	maxTTL     = 24 * time.Hour
	DefaultTTL = 10 * time.Second
)

// Root is the prefix of all locks and items of the name service.
const Root = "services/"

// Prefix returns the prefix of a service's locks and items.
func Prefix(name string) string { return Root + name + "/" }

// CheckName returns an ErrInvalid unless name can be the name of a service, and so the host of a URL.
func CheckName(name string) error {
	if len(name) > maxName || !isHostName(name) {
		return invalid("invalid service name %.120q: use 1 to %d letters, digits, dots, hyphens and underscores", name, maxName)
	}
	return nil
}

func isHostName(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool {
		return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '.' || r == '-' || r == '_')
	})
}

// Check returns an ErrInvalid unless e can be registered under name. A TTL of 0 is the default.
func Check(name string, e Endpoint) error {
	if e.TTL != 0 && (e.TTL < minTTL || e.TTL > maxTTL) {
		return invalid("invalid TTL %v: use %v to %v", e.TTL, minTTL, maxTTL)
	}
	return cmp.Or(CheckName(name), checkAddr(e.Addr))
}

func checkAddr(addr string) error {
	bad := func(advice string) error { return invalid("invalid address %.160q: %s", addr, advice) }
	if len(addr) > maxAddr || strings.ContainsFunc(addr, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return bad(fmt.Sprintf("use at most %d ASCII characters, without spaces", maxAddr))
	}
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		if hasDrive := len(path) > 2 && path[1] == ':'; !strings.HasPrefix(path, "/") && !hasDrive {
			return bad("the path of a socket must be absolute")
		}
		return nil
	}
	host, port, err := net.SplitHostPort(addr)
	if n, portErr := strconv.ParseUint(port, 10, 16); err != nil || portErr != nil || n == 0 {
		return bad("use HOST:PORT or unix:/PATH")
	}
	if ip, err := netip.ParseAddr(host); ip.IsUnspecified() || err != nil && !isHostName(host) {
		return bad("name a host that clients can connect to")
	}
	return nil
}

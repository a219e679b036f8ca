package client

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"weensydb/internal/clients/handshake"
)

// Config configures a Client. Only Addr is required.
type Config struct {
	// Addr is the address of either listener of the server, as "host:port" or "unix:/path".
	// "weensydb serve" listens on 127.0.0.1:11211 by default. For a cluster, list its nodes
	// separated by commas: the client follows the leader, or that of each shard. Open rejects
	// addresses of different databases; keys are not distributed over them. If a new connection
	// shows that an address has moved to another database, all connections follow it.
	Addr string

	// Conns is the number of connections that all goroutines share. 0 means 4. With shards, the
	// client opens as many again to the leader of each. While callers both read and write items, each
	// kind uses half of the connections, so that reads do not wait for the commits of writes. Locks
	// and transactions use any connection.
	Conns int

	// Timeout limits how long an operation waits for a connection, a leader and a reply, even if
	// its context has a later deadline. 0 means 30 s. Very large values over slow networks need
	// more.
	Timeout time.Duration

	// TLS, if not nil, encrypts every connection. Its ServerName defaults to the host
	// of each address; set Certificates for mutual TLS. Do not modify it after Open.
	TLS *tls.Config `json:"-"`

	// User and Password, if set, log in on every connection. Without TLS they are sent
	// in plain text. The name has no spaces or control characters, and the password no
	// line breaks. Packages fmt, log/slog and encoding/json do not print the password.
	User     string `json:",omitempty"`
	Password string `json:"-"`

	// ExactlyOnce makes the client fail rather than send a write that it could not repeat safely. Every
	// client has that guarantee where the server offers it. With this field, Open fails for a cache
	// (ErrNoLog), for a cluster before "weensydb cluster upgrade" (ErrOldFormat), and for memcached or a
	// server of 0.7.0 (errors.ErrUnsupported). If the server has no room for the results of more concurrent
	// writes, a write waits for up to Timeout, and then fails with ErrNoMemory.
	ExactlyOnce bool `json:",omitempty"`

	// LazyConnect makes Open return without waiting for the server, so that a program can start during an
	// outage. The client connects in the background, and operations wait for that as they do for a reconnect.
	// They return ErrAuth at once, and any other error of Open when they reach Timeout. OpenFleet ignores
	// this field, because it always tolerates servers that are down.
	LazyConnect bool `json:",omitempty"`

	// Hook, if not nil, observes the operations.
	Hook Hook `json:"-"`
}

// Format prints c as fmt prints any struct, but with the password hidden.
func (c Config) Format(f fmt.State, verb rune) {
	if c.Password != "" {
		c.Password = "(hidden)"
	}
	type fields Config // without this method
	text := fmt.Sprintf(fmt.FormatString(f, verb), fields(c))
	fmt.Fprint(f, strings.Replace(text, "client.fields{", "client.Config{", 1))
}

func (c *Config) handshake() handshake.Options {
	return handshake.Options{TLS: c.TLS, User: c.User, Password: c.Password}
}

// What fields of Config are if they are 0.
const (
	defaultConns   = 4
	defaultTimeout = 30 * time.Second
)

// maxItemSize bounds a key and its value, in bytes: no server takes more.
const maxItemSize = 512 << 20

// Validate reports all errors in c, joined, each naming its field.
func (c Config) Validate() error {
	var errs []error
	var access error // reported once, since most of it is the same for all addresses
	for _, addr := range handshake.Split(c.Addr) {
		if path, ok := strings.CutPrefix(addr, "unix:"); ok {
			if path == "" {
				errs = append(errs, fmt.Errorf("address %q has no socket path: use unix:/path", addr))
			}
		} else if _, _, err := net.SplitHostPort(addr); err != nil {
			errs = append(errs, fmt.Errorf("address %q is neither host:port nor unix:/path: %w", addr, err))
		}
		access = cmp.Or(access, c.handshake().Check(addr))
	}
	if c.Conns < 0 {
		errs = append(errs, fmt.Errorf("conns %d is negative", c.Conns))
	}
	if c.Timeout < 0 {
		errs = append(errs, fmt.Errorf("timeout %v is negative", c.Timeout))
	}
	return errors.Join(append(errs, access)...)
}

// withDefaults fills in what is 0.
func (c Config) withDefaults() Config {
	if c.Conns == 0 {
		c.Conns = defaultConns
	}
	if c.Timeout == 0 {
		c.Timeout = defaultTimeout
	}
	return c
}

package client

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"time"
)

// Config says which server a Client speaks to, and within which limits. Only Addr
// must be set.
type Config struct {
	// Addr is the address of either listener of the server, as "host:port" or
	// "unix:/path": 127.0.0.1:11211 unless "weensydb serve" was told otherwise.
	Addr string

	// Conns is how many connections are kept open; all goroutines share them. 4
	// if it is 0.
	Conns int

	// Timeout is how long an operation waits for the server at most, even if its
	// context would: while there is no connection, and for a reply. 30 s if it is
	// 0. Very large values over slow networks need more.
	Timeout time.Duration
}

// What fields of Config are if they are 0.
const (
	defaultConns   = 4
	defaultTimeout = 30 * time.Second
)

// maxItemSize bounds a key and its value, in bytes: no server takes more.
const maxItemSize = 512 << 20

// Validate reports every mistake at once, joined, each naming its field.
func (c Config) Validate() error {
	var errs []error
	if path, ok := strings.CutPrefix(c.Addr, "unix:"); ok {
		if path == "" {
			errs = append(errs, fmt.Errorf("address %q has no socket path: use unix:/path", c.Addr))
		}
	} else if _, _, err := net.SplitHostPort(c.Addr); err != nil {
		errs = append(errs, fmt.Errorf("address %q is neither host:port nor unix:/path: %w", c.Addr, err))
	}
	if c.Conns < 0 {
		errs = append(errs, fmt.Errorf("conns %d is negative", c.Conns))
	}
	if c.Timeout < 0 {
		errs = append(errs, fmt.Errorf("timeout %v is negative", c.Timeout))
	}
	return errors.Join(errs...)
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

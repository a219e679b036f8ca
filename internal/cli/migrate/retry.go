package migrate

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

// shortRetry limits the retries of a reply that may well be permanent, such as the
// "out of memory" of a full store.
const shortRetry = 3 * time.Second

// retryWindow returns how long an import retries a request after this reply; 0 means
// that the reply is final. The replies that are spelled out are memcached's.
func retryWindow(reply string, timeout time.Duration) time.Duration {
	is := func(prefix string) bool {
		return len(reply) >= len(prefix) && strings.EqualFold(reply[:len(prefix)], prefix)
	}
	switch {
	case is("BUSY"), // another crawl is running
		is("ERROR locked try again later"), // the hash table is growing
		is("ERROR Too many open connections"), is(wire.ErrManyUserConns),
		is("SERVER_ERROR refcount overflow"),
		is(wire.ErrHeld), is(wire.ErrShard), is(wire.ErrShardBusy), is(wire.ErrOverloaded),
		handshake.IsNoLeader([]byte(reply)):
		return timeout
	case is("SERVER_ERROR out of memory"), // has many endings
		is("ERROR an unknown error happened"), // the crawler could not start
		is("SERVER_ERROR backend failure"):    // of the built-in proxy
		return min(timeout, shortRetry)
	}
	return 0
}

// isUnknownOutcome reports whether err leaves open if a request was executed, as after a failover.
func isUnknownOutcome(err error) bool {
	return reasonOf(err) == wire.ErrOutcome || exit.Code(err) == exit.CodeUnreachable
}

// A backoff paces retries. It is reset only when a retry succeeds: once its window is
// used up, each further batch gets one immediate retry, so that a permanent condition
// costs the window once and not once per batch.
type backoff struct {
	timeout time.Duration
	waited  time.Duration
}

// run calls try until it returns something other than a transient ReplyError, or the
// window of that reply is used up.
func (b *backoff) run(try func() error) error {
	for first := true; ; first = false {
		err := try()
		if err == nil && !first {
			b.waited = 0
		}
		reply, _ := errors.AsType[remote.ReplyError](err)
		window := retryWindow(string(reply), b.timeout)
		if window == 0 || b.waited >= window && !first {
			return err
		}
		if b.waited < window {
			pause := min(max(b.waited, 10*time.Millisecond), 200*time.Millisecond)
			time.Sleep(pause)
			b.waited += pause
		}
	}
}

// Retry calls try, with backoff, until it returns something other than a transient
// server error or the retry window ends.
func Retry(timeout time.Duration, try func() error) error {
	return (&backoff{timeout: timeout}).run(try)
}

// dialRetrying connects in memcached's protocol to a server that may be at its
// connection limit.
func dialRetrying(addr string, security remote.Security, timeout time.Duration) (c *remote.Client, err error) {
	err = Retry(timeout, func() error {
		if c, err = security.Dial(addr, timeout); err != nil {
			return err
		}
		err = c.Require(wire.Memcache, "import")
		if err == nil {
			err = c.RefuseWaits() // or an unavailable shard would end the connection
		}
		if err != nil {
			c.Close()
		}
		return err
	})
	return c, err
}

// reconnect replaces the connection if it is broken.
func reconnect(c *remote.Client) error {
	if !c.Broken {
		return nil
	}
	c.Close()
	fresh, err := dialRetrying(c.Addr, c.Security, c.Timeout)
	if err == nil {
		*c = *fresh
	}
	return err
}

// retry is the function retry for requests on c. It reconnects if the server closes
// the connection after a transient reply.
func retry(c *remote.Client, try func() error) error {
	again := false
	return Retry(c.Timeout, func() error {
		err := try()
		if again && c.Broken && reconnect(c) == nil {
			err = try()
		}
		again = true
		return err
	})
}

// statistic returns one number of a stats reply, or 0 if the server omits it.
func statistic(c *remote.Client, group, name string) (int64, error) {
	text, err := statisticText(c, group, name)
	n, _ := strconv.ParseInt(text, 10, 64)
	return n, err
}

func statisticText(c *remote.Client, group, name string) (text string, err error) {
	err = retry(c, func() error {
		return c.List(c.Dialect.AppendStats(nil, group), wire.ReplyStat, func(r *wire.Reply) error {
			if value, ok := strings.CutPrefix(string(r.Rest), name+" "); ok {
				text = value
			}
			return nil
		})
	})
	return text, err
}

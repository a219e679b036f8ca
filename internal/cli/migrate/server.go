package migrate

import (
	"strconv"
	"strings"
	"time"

	"weensydb/internal/cli/remote"
	"weensydb/internal/wire"
)

// dial connects in memcached's protocol to a server that may be at its connection limit.
func dial(addr string, security remote.Security, timeout time.Duration) (c *remote.Client, err error) {
	err = remote.Retry(remote.Transient(timeout), func() (err error) {
		c, err = security.Dial(addr, timeout)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := c.Require(wire.Memcache, "import"); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// retry repeats requests on c after a transient reply. It reconnects if the server then closes the connection.
func retry(c *remote.Client, try func() error) error {
	again := false
	return remote.Retry(remote.Transient(c.Timeout), func() error {
		err := try()
		if again && c.Broken && c.Reconnect() == nil {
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

package client

import (
	"bufio"
	"errors"
	"io"
	"testing"
)

// TestSettleOnMemcached: a server without transactions is an error, and no panic.
func TestSettleOnMemcached(t *testing.T) {
	cl := openInTime(t, Config{Conns: 1, Timeout: longWait, Addr: serveTalk(t, func(in *bufio.Reader, out io.Writer) error {
		io.WriteString(out, "VERSION 1.6.18\r\nMN\r\nERROR\r\nERROR\r\nERROR\r\n")
		return silence(in, out)
	})})
	for _, err := range []error{cl.CommitPrepared(t.Context(), "t1"), cl.AbortPrepared(t.Context(), "t1")} {
		if !errors.Is(err, errNoTransactions) {
			t.Error(err)
		}
	}
}

package testutil

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// recorder keeps a fatal message instead of ending the test.
type recorder struct {
	testing.TB
	fatal string
}

func (r *recorder) Fatalf(format string, args ...any) { r.fatal = fmt.Sprintf(format, args...) }

func TestPolling(t *testing.T) {
	if limit := waitLimit(); limit != Timeout {
		t.Errorf("the limit in real time is %v", limit)
	}
	synctest.Test(t, func(t *testing.T) {
		r, began := &recorder{TB: t}, time.Now()
		Eventually(r, "a second", func() bool { return time.Since(began) >= time.Second })
		if took := time.Since(began); r.fatal != "" || took < time.Second || took > 1010*time.Millisecond {
			t.Errorf("returned after %v with %q", took, r.fatal)
		}
		if Eventually(r, "nothing", func() bool { return false }); !strings.HasSuffix(r.fatal, "nothing") {
			t.Errorf("Eventually failed with %q, want the description", r.fatal)
		}
		if took := time.Since(began); took > virtualTimeout+2*time.Second {
			t.Errorf("Eventually waited for %v of virtual time", took)
		}
		if Retry(r, func() error { return io.EOF }); !strings.HasSuffix(r.fatal, "EOF") {
			t.Errorf("Retry failed with %q, want the last error", r.fatal)
		}
	})
}

func TestTalkRenewsTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, echo := net.Pipe()
		defer conn.Close()
		go io.Copy(echo, echo)
		Must(t, conn.SetDeadline(time.Now().Add(Timeout))) // as Dial does
		time.Sleep(2 * Timeout)
		Talk(t, conn, "late", "late")
	})
}

func TestServeEndsHandlers(t *testing.T) {
	var running atomic.Int32
	outer := t
	t.Run("two open connections", func(t *testing.T) {
		addr := Serve(t, func(conn net.Conn) {
			running.Add(1)
			defer running.Add(-1)
			io.Copy(io.Discard, conn)
		})
		for range 2 {
			conn, err := net.Dial("tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			outer.Cleanup(func() { conn.Close() })
		}
		Eventually(t, "two handlers", func() bool { return running.Load() == 2 })
	})
	if n := running.Load(); n != 0 {
		t.Errorf("%d handlers outlive the test", n)
	}
}

package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"weensydb/internal/base/placeholder"
	"weensydb/internal/clients/recache"
)

// A Claim whose caller has left still learns whether it has won, or that this is unknown.
func TestClaimAfterItsContext(t *testing.T) {
	t.Parallel()
	for _, answer := range []string{"VA 0 f0 c7 t11 W\r\n\r\n", "VA 0 f0 c7 t11 Z\r\n\r\n", ""} {
		ctx, cancel := context.WithCancel(t.Context())
		left := make(chan struct{})
		cl := openTalk(t, greeted(func(in *bufio.Reader, out io.Writer) error {
			if _, err := in.ReadString('\n'); err != nil {
				return err
			}
			cancel()
			<-left
			_, err := io.WriteString(out, answer)
			return err
		}))
		r, err := cl.recache(ctx, recache.Step{Op: recache.Claim, Key: "k"})
		if close(left); !errors.Is(err, context.Canceled) || r.Late == nil {
			t.Fatalf("got %+v, %v", r, err)
		}
		if late, known := <-r.Late; known != (answer != "") || known && (late.CAS != 7 || late.Won != (answer[15] == 'W')) {
			t.Errorf("after %q, got %+v, %v", answer, late, known)
		}
	}
}

// After a broken connection, Fetch does not wait for the placeholder of its own first attempt.
func TestClaimIsResent(t *testing.T) {
	t.Parallel()
	var broken atomic.Bool
	cl := openTalk(t, greeted(func(in *bufio.Reader, out io.Writer) error {
		if !broken.Swap(true) {
			_, err := in.ReadString('\n')
			return err
		}
		return eachLine(func(string) string { return "VA 0 f0 c7 t11 Z\r\n\r\n" })(in, out)
	}))
	for _, won := range []bool{true, false} {
		if r, err := cl.recache(t.Context(), recache.Step{Op: recache.Claim, Key: "k"}); r.Won != won || err != nil {
			t.Errorf("got %+v, %v, want Won to be %v", r, err, won)
		}
	}
}

// A server whose SSD does not respond lets Fetch win an item that it still has.
func TestFailedLoadKeepsUnreadValue(t *testing.T) {
	t.Parallel()
	cl := openTalk(t, greeted(eachLine(func(line string) string {
		if !strings.HasPrefix(line, "mg ") {
			t.Errorf("the client has sent %q", line)
			return "HD\r\n"
		}
		return fmt.Sprintf("VA 0 f%d c7 t11 W\r\n\r\n", placeholder.UnreadFlags)
	})))
	_, err := Fetch(t.Context(), cl, "k", 0, func(context.Context) (string, error) { return "", errors.ErrUnsupported })
	if !errors.Is(err, errors.ErrUnsupported) {
		t.Error(err)
	}
}

func TestCloseFinishesARelease(t *testing.T) {
	t.Parallel()
	for _, fleet := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			closing := make(chan struct{})
			var released atomic.Bool
			c := Config{Timeout: longWait, Addr: simulateTalk(t, greeted(eachLine(func(line string) string {
				switch {
				case strings.HasPrefix(line, "mg "):
					cancel()
					<-closing
					return "VA 0 f0 c7 t11 W\r\n\r\n"
				case strings.HasPrefix(line, "ms "):
					released.Store(true)
					return "HD\r\n"
				}
				return ""
			})))}
			var db Cache
			var err error
			if fleet {
				db, err = OpenFleet(c)
			} else {
				db, err = Open(c)
			}
			must(t, err)
			if _, err := Fetch(ctx, db, "k", 0, func(context.Context) (int, error) { return 1, nil }); !errors.Is(err, context.Canceled) {
				t.Errorf("got %v", err)
			}
			close(closing)
			if must(t, db.Close()); !released.Load() {
				t.Errorf("%T has left the claim behind", db)
			}
		})
	}
}

func TestCloseCancelsARelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b recache.Background
		var ended atomic.Bool
		b.Go(t.Context(), func(ctx context.Context) { <-ctx.Done(); ended.Store(true) })
		if b.Close(); !ended.Load() {
			t.Error("Close has not waited")
		}
		b.Go(t.Context(), func(context.Context) { t.Error("work has begun after Close") })
		synctest.Wait()
	})
}

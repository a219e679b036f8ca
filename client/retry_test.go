package client

import (
	"bufio"
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/wire"
)

// Steps of a script that are not replies.
const (
	disconnect = "disconnect"
	giveUp     = "give up" // cancel the caller's context, and reply BUSY
)

// scripted answers the requests that start with command, on whichever connection,
// with successive steps. It repeats the last one.
func scripted(command string, steps []string, cancel func()) talk {
	var count atomic.Int32
	return greeted(func(in *bufio.Reader, out io.Writer) error {
		for {
			line, err := in.ReadString('\n')
			if err != nil {
				return err
			}
			if line == "commit\r\n" { // of the read before a Prepare
				io.WriteString(out, "OK\r\nQUEUED\r\nVA 1 c1 t-1\r\nx\r\nCOMMITTED #1\r\n")
			}
			if !strings.HasPrefix(line, command+" ") {
				continue
			}
			step := steps[min(int(count.Add(1)), len(steps))-1]
			switch step {
			case disconnect:
				return nil
			case giveUp:
				cancel()
				step = "BUSY"
			}
			io.WriteString(out, step+"\r\n")
		}
	})
}

// TestRetryOutcome checks that a call reports an unknown outcome exactly when an
// unanswered attempt may have taken effect.
func TestRetryOutcome(t *testing.T) {
	calls := map[string]func(context.Context, *Client) error{
		"commit": func(ctx context.Context, cl *Client) error { return cl.CommitPrepared(ctx, "t") },
		"abort":  func(ctx context.Context, cl *Client) error { return cl.AbortPrepared(ctx, "t") },
		"send":   func(ctx context.Context, cl *Client) error { return cl.Mailbox("b").Send(ctx, nil) },
		"prepare": func(ctx context.Context, cl *Client) error {
			return cl.Prepare(ctx, "t", []string{"k"}, func(tx *Tx) error { return tx.Delete("k") })
		},
		"lock": func(ctx context.Context, cl *Client) error {
			_, err := cl.Mutex("a").Lock(ctx)
			return err
		},
		"reserve": func(ctx context.Context, cl *Client) error {
			_, err := cl.Mailbox("b").Take(ctx)
			return err
		},
		"ack": func(ctx context.Context, cl *Client) error {
			m := &Message{box: cl.Mailbox("b"), number: 1, token: 2, ends: time.Now()}
			m.Ack(ctx)
			return m.Ack(ctx)
		},
	}
	const queued = "OK\r\nQUEUED\r\n"
	for _, c := range []struct {
		command string
		steps   []string
		want    error
		unknown bool
	}{
		{"commit", []string{wire.ErrNotPrepared}, ErrNotFound, false},
		{"commit", []string{disconnect, wire.ErrNotPrepared}, ErrNotFound, true},
		{"commit", []string{disconnect, wire.ErrStorage}, ErrFailed, true},
		{"commit", []string{disconnect, wire.ErrWasAborted}, ErrDecided, false},
		{"commit", []string{disconnect, "COMMITTED #1"}, nil, false},
		{"abort", []string{disconnect, wire.ErrNoDisk}, ErrNoDisk, true},
		{"abort", []string{disconnect, "COMMITTED #1"}, ErrDecided, false},
		{"prepare", []string{queued + wire.ErrNameUsed}, ErrDecided, false},
		{"prepare", []string{disconnect, queued + wire.ErrNameUsed}, ErrDecided, true},
		{"prepare", []string{disconnect, queued + wire.ErrNoMemory}, ErrNoMemory, true},
		{"prepare", []string{disconnect, queued + "ABORTED 1 EX", queued + wire.ErrNameUsed}, ErrAborted, true},
		{"send", []string{disconnect, wire.ErrMailboxFull}, ErrFull, true},
		{"lock", []string{"BUSY", wire.ErrNoDisk}, ErrNoDisk, false},
		{"lock", []string{disconnect, "BUSY", wire.ErrNoDisk}, ErrNoDisk, true},
		{"lock", []string{"BUSY", disconnect, "BUSY", wire.ErrNoDisk}, ErrNoDisk, true},
		{"lock", []string{"BUSY", disconnect, "BUSY", "BUSY", wire.ErrNoDisk}, ErrNoDisk, true},
		{"lock", []string{disconnect, "BUSY", giveUp}, context.Canceled, true},
		{"reserve", []string{"EMPTY", disconnect, "EMPTY", wire.ErrNoMemory}, ErrNoMemory, true},
		{"ack", []string{"LOST"}, ErrLost, false},
		{"ack", []string{disconnect, "LOST"}, ErrLost, true},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), longWait)
		cl := openInTime(t, Config{Addr: serveTalk(t, scripted(c.command, c.steps, cancel)), Conns: 1})
		if err := calls[c.command](ctx, cl); !errors.Is(err, c.want) || errors.Is(err, ErrUnknownOutcome) != c.unknown {
			t.Errorf("%s %q: got %v; want %v, unknown outcome %v", c.command, c.steps, err, c.want, c.unknown)
		}
		cancel()
	}
}

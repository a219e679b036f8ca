package client

import (
	"bufio"
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// denying is a Coordinator that denies every request.
type denying struct {
	Coordinator
	asked atomic.Int32
}

func (d *denying) Life() context.Context { return context.Background() }

func (d *denying) Coordinate(_, _ context.Context, _ *wire.Coordination) (lowlevel.Answer, error) {
	d.asked.Add(1)
	return lowlevel.Answer{}, ErrDenied
}

func TestDeniedRenewalIsNotRepeated(t *testing.T) {
	t.Parallel()
	const lease = 150 * time.Millisecond
	db := new(denying)
	g := newGrant(db, &wire.Coordination{Names: []string{"m"}, TTL: lease.Milliseconds()}, lowlevel.Answer{Ends: time.Now().Add(lease)})
	<-g.Lost()
	if n := db.asked.Load(); n > 1 {
		t.Errorf("%d renewals", n)
	}
}

// TestRemovedUser: the server refuses the first request after it has removed the user, and closes.
func TestRemovedUser(t *testing.T) {
	t.Parallel()
	refuse := greeted(func(in *bufio.Reader, out io.Writer) error {
		after(wire.ErrUnauthenticated+"\r\n")(in, out)
		return silence(in, out)
	})
	for name, operation := range map[string]func(*Client) error{
		"Set":      func(cl *Client) error { return cl.Set(t.Context(), "k", nil) },
		"GetMulti": func(cl *Client) error { _, err := cl.GetMulti(t.Context(), "a", "b"); return err },
		"Commit": func(cl *Client) error {
			return network{cl}.Commit(t.Context(), "", []lowlevel.Step{{Kind: lowlevel.Put, Key: "k"}})
		},
	} {
		cl := openTalk(t, refuse)
		if err := operation(cl); !errors.Is(err, ErrAuth) || errors.Is(err, ErrUnknownOutcome) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

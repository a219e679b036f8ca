package client

import (
	"context"
	"errors"
	"testing"

	"weensydb/internal/wire"
)

func TestDeletePrefixRetries(t *testing.T) {
	for _, c := range []struct {
		replies []string // then the server is silent
		deleted int
		err     error
	}{
		{[]string{wire.ErrHeld + " after deleting 2", wire.ErrNotLeader, "DELETED 3"}, 5, nil},
		{[]string{wire.ErrNoDisk + " after deleting 2"}, 2, ErrNoDisk},
		{[]string{wire.ErrOutcome, "DELETED 3"}, 0, ErrUnknownOutcome},
		{[]string{"DELETED"}, 0, ErrUnknownOutcome},
		{nil, 0, ErrUnknownOutcome},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		replies := make(chan string, len(c.replies))
		for _, reply := range c.replies {
			replies <- reply
		}
		cl := openTalk(t, greeted(eachLine(func(string) string {
			if len(replies) == 0 {
				cancel()
				return ""
			}
			return <-replies + "\r\n"
		})))
		if n, err := cl.DeletePrefix(ctx, "p"); n != c.deleted || !errors.Is(err, c.err) {
			t.Errorf("%q: deleted %d: %v", c.replies, n, err)
		}
	}
}

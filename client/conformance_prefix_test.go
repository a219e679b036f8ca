package client_test

import (
	"context"
	"strings"
	"testing"

	"weensydb/client"
)

func checkDeletePrefix(t *testing.T, db database) {
	ctx := t.Context()
	for _, key := range []string{"p", "p1", "op", "noreply"} {
		must(t, db.Set(ctx, key, nil))
	}
	for prefix, want := range map[string]int{"p": 2, "noreply": 1, "o\r\nflush_all": 0} {
		if n, err := db.DeletePrefix(ctx, prefix); n != want || err != nil {
			t.Errorf("%q: deleted %d (%v), want %d", prefix, n, err, want)
		}
	}
	for _, prefix := range []string{"", strings.Repeat("o", 251)} {
		_, err := db.DeletePrefix(ctx, prefix)
		wantError(t, err, "DeletePrefix", prefix, client.ErrKey)
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	_, err := db.DeletePrefix(ended, "o")
	wantError(t, err, "DeletePrefix", "o", context.Canceled)
	must(t, db.Delete(ctx, "op"))
	must(t, db.Close())
	_, err = db.DeletePrefix(ctx, "o")
	wantError(t, err, "DeletePrefix", "o", client.ErrClosed)
}

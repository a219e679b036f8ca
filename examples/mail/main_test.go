package main

import (
	"context"
	"errors"
	"log"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

func TestAtMost80Lines(t *testing.T) {
	if lines := strings.Count(testutil.ReadSource(t, "main.go"), "\n"); lines > 80 {
		t.Errorf("the example has %d lines", lines)
	}
}

func TestMailSender(t *testing.T) {
	log.SetOutput(t.Output())
	defer log.SetOutput(os.Stderr)
	firstBackoff, remindAfter = 5*time.Millisecond, 50*time.Millisecond
	db := dbtest.Connect(t, client.Config{Addr: dbtest.OpenUnsynced(t, weensydb.Config{}).MemcacheAddr()})
	const bounces, malformed = `{"To": "nobody", "Text": "bounces"}`, `{"To":`
	mails := map[string]string{
		"1": `{"To": "ann", "Text": "invoice", "Reminder": {"To": "ann", "Text": "reminder"}}`,
		"2": `{"To": "bob", "Text": "flaky"}`,
		"3": bounces,
		"4": malformed,
	}
	for key, body := range mails {
		testutil.Must(t, testutil.Concurrently(3, func(int) error { return enqueue(t.Context(), db, key, []byte(body)) }))
	}

	attempts := map[string][]time.Time{}
	deliver := func(m mail) error {
		attempts[m.Text] = append(attempts[m.Text], time.Now())
		if m.Text == "bounces" || m.Text == "flaky" && len(attempts[m.Text]) < 3 {
			return errors.New("rejected")
		}
		return nil
	}
	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan error, 1)
	go func() { stopped <- work(ctx, db, deliver) }()
	testutil.Eventually(t, "the queue is empty", func() bool {
		boxes, err := db.Mailboxes(t.Context(), "mail")
		testutil.Must(t, err)
		return !slices.ContainsFunc(boxes, func(b client.MailboxInfo) bool { return b.Name == "mail" && b.Messages > 0 })
	})
	stop()
	if err := testutil.Receive(t, "the worker's result", stopped); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}

	counts := map[string]int{}
	for text, times := range attempts {
		counts[text] = len(times)
	}
	if want := (map[string]int{"invoice": 1, "reminder": 1, "flaky": 3, "bounces": 5}); !maps.Equal(counts, want) {
		t.Fatalf("the attempts are %v, want %v", counts, want)
	}
	wantPause(t, attempts["invoice"][0], attempts["reminder"][0], remindAfter)
	for i, times := 0, attempts["bounces"]; i < 4; i++ {
		wantPause(t, times[i], times[i+1], firstBackoff<<i)
	}
	var dead []string
	for m, err := range db.Mailbox("mail:dead").Peek(t.Context()) {
		testutil.Must(t, err)
		dead = append(dead, string(m.Body))
	}
	if slices.Sort(dead); !slices.Equal(dead, []string{malformed, bounces}) {
		t.Errorf("the dead letters are %q", dead)
	}
}

// wantPause allows for the server's clock, which counts whole milliseconds.
func wantPause(t *testing.T, from, to time.Time, atLeast time.Duration) {
	t.Helper()
	if pause := to.Sub(from); pause < atLeast-time.Millisecond {
		t.Errorf("a pause of %v, want at least %v", pause, atLeast)
	}
}

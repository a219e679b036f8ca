package main

import (
	"context"
	"errors"
	"log"
	"maps"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

func connect(t *testing.T, c weensydb.Config) *client.Client {
	return dbtest.Connect(t, client.Config{Addr: dbtest.OpenUnsynced(t, c).MemcacheAddr()})
}

// startWorker runs work until stop is called.
func startWorker(t *testing.T, db *client.Client, deliver func(mail) error) (stop func()) {
	log.SetOutput(t.Output())
	ctx, cancel := context.WithCancel(t.Context())
	var worker sync.WaitGroup
	worker.Go(func() { work(ctx, db, deliver) })
	stop = func() {
		cancel()
		worker.Wait()
		log.SetOutput(os.Stderr)
	}
	t.Cleanup(stop)
	return stop
}

func TestMailSender(t *testing.T) {
	firstBackoff, remindAfter = 5*time.Millisecond, 50*time.Millisecond
	db := connect(t, weensydb.Config{})
	const bounces, malformed = `{"To": "nobody", "Text": "bounces"}`, `{"To":`
	mails := map[string]string{
		"1": `{"To": "ann", "Text": "invoice", "Reminder": {"To": "ann", "Text": "reminder"}}`,
		"2": `{"To": "bob", "Text": "flaky", "Reminder": null}`,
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
	stop := startWorker(t, db, deliver)
	testutil.Eventually(t, "the queue is empty", func() bool {
		boxes, err := db.Mailboxes(t.Context(), "mail")
		testutil.Must(t, err)
		return !slices.ContainsFunc(boxes, func(b client.MailboxInfo) bool { return b.Name == "mail" && b.Messages > 0 })
	})
	stop()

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

func TestWorkerOutlastsFullDeadLetters(t *testing.T) {
	ctx, db := t.Context(), connect(t, weensydb.Config{Memory: weensydb.MinMemory})
	poison := make([]byte, 256<<10)
	var err error
	for err == nil {
		err = db.Mailbox("mail:dead").Send(ctx, poison)
	}
	if !errors.Is(err, client.ErrFull) {
		t.Fatal(err)
	}
	testutil.Must(t, enqueue(ctx, db, "poison", poison))
	for range 5 {
		job, err := db.Mailbox("mail").Take(ctx)
		testutil.Must(t, err)
		testutil.Must(t, job.Release(ctx))
	}
	testutil.Must(t, enqueue(ctx, db, "good", []byte(`{"Text": "good"}`)))
	delivered := make(chan string, 1)
	startWorker(t, db, func(m mail) error {
		delivered <- m.Text
		return nil
	})
	if text := testutil.Receive(t, "a mail", delivered); text != "good" {
		t.Errorf("delivered %q", text)
	}
}

func TestStoppedWorkerKeepsTheAttempt(t *testing.T) {
	log.SetOutput(t.Output())
	defer log.SetOutput(os.Stderr)
	db := connect(t, weensydb.Config{})
	testutil.Must(t, enqueue(t.Context(), db, "1", []byte(`{}`)))
	stopDuring := func(result error) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		work(ctx, db, func(mail) error {
			stop()
			return result
		})
	}
	stopDuring(errors.New("the SMTP server has stopped too"))
	job, err := db.Mailbox("mail").TryTake(t.Context())
	testutil.Must(t, err)
	if job.Deliveries != 2 || job.Attempts != 1 {
		t.Errorf("delivery %d is attempt %d", job.Deliveries, job.Attempts)
	}
	testutil.Must(t, job.Release(t.Context()))
	stopDuring(nil)
	for m, err := range db.Mailbox("mail").Peek(t.Context()) {
		t.Errorf("a delivered mail is left: %+v, %v", m, err)
	}
}

// wantPause allows for the server's clock, which counts whole milliseconds.
func wantPause(t *testing.T, from, to time.Time, atLeast time.Duration) {
	t.Helper()
	if pause := to.Sub(from); pause < atLeast-time.Millisecond {
		t.Errorf("a pause of %v, want at least %v", pause, atLeast)
	}
}

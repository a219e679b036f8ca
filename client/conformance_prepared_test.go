package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/client"
)

// put returns the function of an update that sets keys to value.
func put(value string, keys ...string) func(*client.Tx) error {
	return func(tx *client.Tx) error {
		for _, key := range keys {
			if err := tx.Set(key, []byte(value)); err != nil {
				return err
			}
		}
		return nil
	}
}

func checkPrepared(t *testing.T, db database) {
	ctx := t.Context()
	must(t, db.Set(ctx, "a", []byte("old")))
	must(t, db.Prepare(ctx, "t1", []string{"a", "b", "c"}, put("new", "a", "b")))
	all, err := db.Prepared(ctx)
	must(t, err)
	if len(all) != 1 || all[0].Name != "t1" || all[0].Age < 0 || !slices.Equal(slices.Sorted(slices.Values(all[0].Keys)), []string{"a", "b", "c"}) {
		t.Errorf("prepared: %+v", all)
	}
	got := make(chan string)
	for _, key := range []string{"a", "b", "c"} {
		go func() { got <- key + " " + valueOf(ctx, db, key) }()
	}
	select {
	case early := <-got:
		t.Errorf("%s, while it is held", early)
	case <-time.After(20 * time.Millisecond): // it would most likely have been read
	}
	must(t, db.CommitPrepared(ctx, "t1"))
	read := []string{<-got, <-got, <-got}
	if slices.Sort(read); strings.Join(read, ", ") != "a new, b new, c not found" {
		t.Errorf("read: %q", read)
	}
	must(t, db.CommitPrepared(ctx, "t1"))
	wantError(t, db.AbortPrepared(ctx, "t1"), "AbortPrepared", "t1", client.ErrDecided)
	wantError(t, db.Prepare(ctx, "t1", []string{"a"}, put("other", "a")), "Prepare", "t1", client.ErrDecided)
}

// checkPreparedAll: who goes through all items finds none of a transaction, or all.
func checkPreparedAll(t *testing.T, db database) {
	ctx := t.Context()
	keys := []string{"a", "b", "c", "d"}
	must(t, db.Update(ctx, keys, put("old", keys...)))
	must(t, db.Prepare(ctx, "t1", keys[:3], put("new", keys[:3]...)))
	found := make(chan string)
	go func() {
		var all []string
		for item, err := range db.All(ctx, "") {
			if err != nil {
				all = append(all, err.Error())
			}
			all = append(all, item.Key+" "+string(item.Value))
		}
		found <- strings.Join(slices.Sorted(slices.Values(all)), ", ")
	}()
	time.Sleep(10 * time.Millisecond) // so that it has most likely begun
	must(t, db.CommitPrepared(ctx, "t1"))
	if got := <-found; got != "a new, b new, c new, d old" {
		t.Error(got)
	}
}

func valueOf(ctx context.Context, db database, key string) string {
	item, err := db.Get(ctx, key)
	if err != nil {
		return strings.TrimPrefix(err.Error(), fmt.Sprintf("Get %q: ", key))
	}
	return string(item.Value)
}

func checkAbortPrepared(t *testing.T, db database) {
	ctx := t.Context()
	must(t, db.Prepare(ctx, "t1", []string{"a"}, put("new", "a")))
	must(t, db.AbortPrepared(ctx, "t1"))
	must(t, db.AbortPrepared(ctx, "t1"))
	_, err := db.Get(ctx, "a")
	wantError(t, err, "Get", "a", client.ErrNotFound)
	wantError(t, db.CommitPrepared(ctx, "t1"), "CommitPrepared", "t1", client.ErrDecided)
	wantError(t, db.CommitPrepared(ctx, "t2"), "CommitPrepared", "t2", client.ErrNotFound)
	must(t, db.AbortPrepared(ctx, "t2"))
	wantError(t, db.Prepare(ctx, "t2", []string{"a"}, put("late", "a")), "Prepare", "t2", client.ErrDecided)
	wantError(t, db.Prepare(ctx, "", []string{"a"}, put("new", "a")), "Prepare", "", client.ErrKey)
	wantError(t, db.Prepare(ctx, "two words", []string{"a"}, put("new", "a")), "Prepare", "two words", client.ErrKey)
	wantError(t, db.Prepare(ctx, "t3", nil, put("new")), "Prepare", "t3", client.ErrKey)
	if all, err := db.Prepared(ctx); err != nil || len(all) > 0 {
		t.Errorf("prepared: %+v, %v", all, err)
	}
}

// checkPreparedFence: a lock and a message on which a prepared transaction depends are let go when it
// has ended.
func checkPreparedFence(t *testing.T, db database) {
	ctx := t.Context()
	g := lock(t, db.Mutex("a"))
	must(t, db.Mailbox("box").Send(ctx, []byte("m")))
	m, err := db.Mailbox("box").Take(ctx)
	must(t, err)
	must(t, db.Prepare(ctx, "t1", []string{"a"}, func(tx *client.Tx) error {
		tx.Fenced(g)
		tx.Ack(m)
		return tx.Set("a", nil)
	}))
	errs := make(chan error, 2)
	go func() { errs <- g.Unlock(ctx) }()
	go func() { errs <- m.Ack(ctx) }()
	select {
	case err := <-errs:
		t.Errorf("let go while it is prepared: %v", err)
	case <-time.After(20 * time.Millisecond): // it would most likely have been answered
	}
	must(t, db.CommitPrepared(ctx, "t1"))
	must(t, errors.Join(<-errs, <-errs)) // that the message is acknowledged twice does not matter
	lock(t, db.Mutex("a"))
}

// checkHeld: who waits for a held key is told when his context ends, and when the database closes.
func checkHeld(t *testing.T, db database) {
	must(t, db.Prepare(t.Context(), "t1", []string{"a", "b"}, put("new", "a")))
	must(t, db.Set(t.Context(), "c", nil))
	waiters := map[string]func(ctx context.Context) error{
		"Get":    func(ctx context.Context) error { _, err := db.Get(ctx, "a"); return err },
		"Set":    func(ctx context.Context) error { return db.Set(ctx, "b", nil) },
		"Update": func(ctx context.Context) error { return db.Update(ctx, []string{"a"}, put("newer", "a")) },
		"Prepare": func(ctx context.Context) error {
			return db.Prepare(ctx, "t2", []string{"c", "b"}, put("newer", "b"))
		},
	}
	type ended struct {
		name string
		err  error
	}
	errs := make(chan ended, len(waiters))
	for _, want := range []error{context.DeadlineExceeded, client.ErrClosed} {
		ctx, cancel := t.Context(), func() {}
		if want == context.DeadlineExceeded {
			ctx, cancel = context.WithTimeout(ctx, 30*time.Millisecond)
		}
		for name, wait := range waiters {
			go func() { errs <- ended{name, wait(ctx)} }()
		}
		if want == client.ErrClosed {
			time.Sleep(10 * time.Millisecond) // it does not matter if they do not wait yet
			must(t, db.Close())
		}
		// A deadline can pass while a request is on the network.
		_, remote := db.(*client.Client)
		certain := !remote || want == client.ErrClosed
		for range waiters {
			if e := <-errs; !errors.Is(e.err, want) || certain && errors.Is(e.err, client.ErrUnknownOutcome) {
				t.Errorf("%s: %v, want %v", e.name, e.err, want)
			}
		}
		cancel()
	}
}

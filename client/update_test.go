package client_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"testing"

	"weensydb/client"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/testutil"
)

// memory is a Coordinator of a plain map.
type memory struct {
	client.Coordinator

	mu       sync.Mutex // guards the rest
	items    map[string]client.Item
	token    uint64
	commits  int
	careless bool // it does not look at conditions
}

func (m *memory) Reread(context.Context, []string, int) (map[string]client.Item, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.items), nil
}

func (m *memory) Commit(_ context.Context, _ string, steps []lowlevel.Step) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.commits++
	for _, s := range steps {
		item, here := m.items[s.Key]
		if s.Guarded && (item.CAS != s.Seen || here != (s.Seen != 0)) && !m.careless {
			return client.ErrAborted
		}
	}
	for _, s := range steps {
		switch s.Kind {
		case lowlevel.Put:
			m.token++
			m.items[s.Key] = client.Item{Key: s.Key, Value: s.Value, Flags: s.Flags, CAS: m.token}
		case lowlevel.Remove:
			delete(m.items, s.Key)
		}
	}
	return nil
}

func (m *memory) Update(ctx context.Context, keys []string, f func(tx *client.Tx) error) error {
	return client.Transact(ctx, m, "", keys, f)
}

// An updater is a database, as far as Update goes.
type updater interface {
	Update(ctx context.Context, keys []string, f func(tx *client.Tx) error) error
}

const (
	accounts = 5
	deposit  = 100
)

// bank lets clients move money between accounts at random, and audits them. It
// returns an error if money has come from nowhere, or has gone there.
func bank(ctx context.Context, db updater, clients, transfers int) error {
	var keys []string
	for i := range accounts {
		keys = append(keys, fmt.Sprint("account", i))
	}
	err := db.Update(ctx, keys, func(tx *client.Tx) error {
		for _, key := range keys {
			tx.Set(key, []byte(strconv.Itoa(deposit)))
		}
		return nil
	})
	moved := testutil.Concurrently(clients, func(int) (err error) {
		for i := 0; i < transfers && err == nil; i++ {
			if err = transfer(ctx, db, keys); err == nil && i%4 == 0 {
				err = audit(ctx, db, keys)
			}
		}
		return err
	})
	return errors.Join(err, moved, audit(ctx, db, keys))
}

// transfer moves some of an account to another. An account without money has no item.
func transfer(ctx context.Context, db updater, keys []string) error {
	from, to := keys[testutil.N(accounts)], keys[testutil.N(accounts)]
	amount := testutil.N(deposit)
	return db.Update(ctx, []string{from, to}, func(tx *client.Tx) error {
		have, err := balance(tx, from)
		if err != nil || have < amount {
			return err
		}
		if err := setBalance(tx, from, have-amount); err != nil {
			return err
		}
		got, err := balance(tx, to)
		if err != nil {
			return err
		}
		return setBalance(tx, to, got+amount)
	})
}

func balance(tx *client.Tx, key string) (int, error) {
	item, err := tx.Get(key)
	if errors.Is(err, client.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(string(item.Value))
}

func setBalance(tx *client.Tx, key string, amount int) error {
	if amount > 0 {
		return tx.Set(key, []byte(strconv.Itoa(amount)))
	}
	if err := tx.Delete(key); err != nil && !errors.Is(err, client.ErrNotFound) {
		return err
	}
	return nil
}

// audit adds up what all accounts have at one instant.
func audit(ctx context.Context, db updater, keys []string) error {
	return db.Update(ctx, keys, func(tx *client.Tx) error {
		sum := 0
		for _, key := range keys {
			have, err := balance(tx, key)
			if err != nil {
				return err
			}
			sum += have
		}
		if sum != accounts*deposit {
			return fmt.Errorf("the accounts have %d, want %d", sum, accounts*deposit)
		}
		return nil
	})
}

// TestUpdateBank: whatever is moved at the same time, all of it stays.
func TestUpdateBank(t *testing.T) {
	must(t, bank(t.Context(), &memory{items: map[string]client.Item{}}, 8, 500))
}

// TestUpdateBankCatches: a commit that does not look at its conditions is caught.
func TestUpdateBankCatches(t *testing.T) {
	if bank(t.Context(), &memory{items: map[string]client.Item{}, careless: true}, 8, 5000) == nil {
		t.Error("the sum is right although conditions were ignored")
	}
}

// TestUpdateRepeats: f is called again if what it has read is another, and only then.
func TestUpdateRepeats(t *testing.T) {
	for _, c := range []struct {
		name  string
		f     func(tx *client.Tx) error
		calls int
	}{
		{"reads what changes, and writes", func(tx *client.Tx) error { tx.Get("a"); return tx.Set("b", nil) }, 2},
		{"writes what changes", func(tx *client.Tx) error { return tx.Set("a", nil) }, 1},
		{"deletes what changes", func(tx *client.Tx) error { return tx.Delete("a") }, 2},
		{"reads what changes", func(tx *client.Tx) error { _, err := tx.Get("a"); return err }, 1},
		{"reads its own change only", func(tx *client.Tx) error { tx.Set("a", nil); _, err := tx.Get("a"); return err }, 1},
		{"reads something else", func(tx *client.Tx) error { tx.Get("b"); return tx.Set("b", nil) }, 1},
	} {
		db := &memory{items: map[string]client.Item{}}
		set := func() {
			must(t, db.Commit(t.Context(), "", []lowlevel.Step{{Kind: lowlevel.Put, Key: "a"}}))
		}
		set()
		calls := 0
		err := db.Update(t.Context(), []string{"a", "b", "a"}, func(tx *client.Tx) error {
			if calls++; calls == 1 {
				set()
			}
			return c.f(tx)
		})
		if err != nil || calls != c.calls {
			t.Errorf("one that %s: called %d times, %v, want %d", c.name, calls, err, c.calls)
		}
	}
}

// TestUpdateEnds: with f's error, or with the context if others are always faster.
func TestUpdateEnds(t *testing.T) {
	db := &memory{items: map[string]client.Item{}}
	mine := errors.New("mine")
	err := db.Update(t.Context(), []string{"a"}, func(tx *client.Tx) error {
		must(t, tx.Set("a", nil))
		return mine
	})
	if err != mine || db.commits > 0 {
		t.Errorf("%v after %d commits, want f's own error and none", err, db.commits)
	}
	ctx, cancel := context.WithCancel(t.Context())
	calls := 0
	err = db.Update(ctx, []string{"a", "b"}, func(tx *client.Tx) error {
		tx.Get("a")
		must(t, db.Commit(ctx, "", []lowlevel.Step{{Kind: lowlevel.Put, Key: "a"}}))
		if calls++; calls == 3 {
			cancel()
		}
		return tx.Set("b", nil)
	})
	wantError(t, err, "Update", "a b", client.ErrAborted)
	wantError(t, err, "Update", "a b", context.Canceled)
}

// TestTokenZero: a condition that cannot be checked is an error, and not tried for ever.
func TestTokenZero(t *testing.T) {
	db := &memory{items: map[string]client.Item{"a": {Key: "a"}}}
	err := db.Update(t.Context(), []string{"a"}, func(tx *client.Tx) error {
		if _, err := tx.Get("a"); err != nil {
			return err
		}
		return tx.Set("a", nil)
	})
	if err == nil || !strings.Contains(err.Error(), "token is 0") {
		t.Errorf("%v", err)
	}
	must(t, db.Update(t.Context(), []string{"a"}, put("depends on nothing", "a")))
	db.items["a"] = client.Item{Key: "a"}
	err = db.Update(t.Context(), []string{"a"}, func(tx *client.Tx) error {
		must(t, tx.Set("a", nil))
		return tx.Delete("a")
	})
	if err == nil || !strings.Contains(err.Error(), "token is 0") {
		t.Errorf("set and deleted: %v", err)
	}
}

// TestTx: a transaction sees what it has done.
func TestTx(t *testing.T) {
	ctx, db := t.Context(), &memory{items: map[string]client.Item{"a": {Key: "a", Value: []byte("one"), CAS: 7}}}
	must(t, db.Update(ctx, []string{"a", "b"}, func(tx *client.Tx) error {
		item, err := tx.Get("a")
		if err != nil || string(item.Value) != "one" || item.CAS != 7 {
			t.Errorf("%+v, %v", item, err)
		}
		item.Value[0] = 'X'
		value := []byte("two")
		must(t, tx.Set("b", value, client.Flags(7)))
		value[0] = 'X'
		if item, err := tx.Get("a"); err != nil || string(item.Value) != "one" {
			t.Errorf("%+v, %v", item, err)
		}
		if item, err := tx.Get("b"); err != nil || string(item.Value) != "two" || item.Flags != 7 {
			t.Errorf("%+v, %v", item, err)
		}
		must(t, tx.Delete("a"))
		wantError(t, tx.Delete("a"), "Delete", "a", client.ErrNotFound)
		_, err = tx.Get("a")
		wantError(t, err, "Get", "a", client.ErrNotFound)
		return nil
	}))
	if len(db.items) != 1 || string(db.items["b"].Value) != "two" || db.items["b"].Flags != 7 {
		t.Errorf("left: %+v", db.items)
	}
	must(t, db.Update(ctx, []string{"c"}, func(tx *client.Tx) error {
		must(t, tx.Set("c", nil))
		return tx.Delete("c")
	}))
	if len(db.items) != 1 {
		t.Errorf("left: %+v", db.items)
	}
}

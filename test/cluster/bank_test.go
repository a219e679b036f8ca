//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil/clitest"
)

const bankAccounts, openingBalance = 12, 5_000_000

// A bank is the workload of transfers between accounts, whose total never changes.
type bank struct {
	bed                        *testbed
	accounts                   []string
	dir                        string
	transfers, audits, backups atomic.Int64
}

func openBank(bed *testbed, s *session) *bank {
	b := &bank{bed: bed, dir: bed.t.TempDir()}
	for i := range bankAccounts {
		b.accounts = append(b.accounts, fmt.Sprint("account", i))
		_, _, _, err := insist(s, fmt.Sprintf("add %s 0 0 7\r\n%d\r\n", b.accounts[i], openingBalance), "STORED", "NOT_STORED")
		check(bed.t, err)
	}
	return b
}

// checkTotal adds up the lines that are numbers.
func checkTotal(what string, lines []string) error {
	total := 0
	for _, line := range lines {
		n, _ := strconv.Atoi(line)
		total += n
	}
	if total != bankAccounts*openingBalance {
		return fmt.Errorf("%s has the total %d: %q", what, total, lines)
	}
	return nil
}

// use is the step of a client that transfers, or reads all accounts in one transaction.
func (b *bank) use(s *session) step {
	return func(rng *rand.Rand) (bool, error) {
		if rng.IntN(3) == 0 {
			lines, o, err := s.ask("begin\r\nget "+strings.Join(b.accounts, " ")+"\r\ncommit\r\n", "COMMITTED")
			if o == answered {
				b.audits.Add(1)
				err = checkTotal("a read", lines)
			}
			return o == answered, err
		}
		from, to, amount := b.accounts[rng.IntN(bankAccounts)], b.accounts[rng.IntN(bankAccounts)], 1+rng.IntN(99)
		_, o, err := s.ask(fmt.Sprintf("begin\r\ndecr %s %d\r\nincr %s %d\r\ncommit\r\n", from, amount, to, amount), "COMMITTED")
		if o == answered {
			b.transfers.Add(1)
		}
		return o == answered, err
	}
}

// backUp is the step that takes a backup and restores it. A fault may prevent the backup.
func (b *bank) backUp(*rand.Rand) (bool, error) {
	file, dir := filepath.Join(b.dir, "backup"), filepath.Join(b.dir, "restored")
	defer os.Remove(file)
	defer os.RemoveAll(dir)
	if r := clitest.Invoke(b.bed.t, "", "backup", "--server", b.bed.addresses(), file); r.Code != 0 {
		b.bed.logf("no backup: %+v", r)
		return false, nil
	}
	if r := clitest.Invoke(b.bed.t, "", "restore", file, dir); r.Code != 0 {
		return false, fmt.Errorf("restore: %+v", r)
	}
	db, err := weensydb.Open(weensydb.Config{Dir: dir, Memory: memory})
	if err != nil {
		return false, err
	}
	defer db.Close()
	var balances []string
	for _, key := range b.accounts {
		item, _ := db.Get(context.Background(), key) // a missing account changes the total
		balances = append(balances, string(item.Value))
	}
	b.backups.Add(1)
	return true, checkTotal("a backup", balances)
}

// A copier copies the database with a listing and a watch, until it sees the key "end".
type copier struct {
	bed      *testbed
	db       *client.Client
	done     atomic.Bool // the rest may be read
	items    map[string]string
	listings int
	err      error
}

func startCopier(bed *testbed) *copier {
	m := &copier{bed: bed, db: bed.client()}
	go func() {
		defer m.done.Store(true)
		m.err = m.follow(bed.t.Context())
	}()
	return m
}

func (m *copier) list(ctx context.Context) (items map[string]string) {
	items = map[string]string{}
	for item, err := range m.db.All(ctx, "") {
		if err != nil {
			return nil
		}
		items[item.Key] = string(item.Value)
	}
	return items
}

// follow lists again only if its position is no longer in the logs.
func (m *copier) follow(ctx context.Context) (err error) {
	for position := uint64(0); ctx.Err() == nil && m.items["end"] == ""; time.Sleep(20 * time.Millisecond) {
		if m.items == nil {
			if position, err = m.db.Position(ctx); err == nil {
				m.items, m.listings = m.list(ctx), m.listings+1
			}
			continue
		}
		for event, err := range m.db.Watch(ctx, "", client.After(position)) {
			if errors.Is(err, client.ErrCompacted) {
				m.items = nil
			}
			if err != nil {
				break
			}
			if event.Position < position || event.Position == position && len(event.Changes) > 0 {
				return fmt.Errorf("the event at %d follows position %d", event.Position, position)
			}
			position = event.Position
			for _, c := range event.Changes {
				if m.items[c.Item.Key] = string(c.Item.Value); c.Kind == client.Deleted {
					delete(m.items, c.Item.Key)
				}
			}
			if m.items["end"] != "" {
				break
			}
		}
	}
	return ctx.Err()
}

// verify compares the copy with the database, which must have one shard and all items of shardbed.fill.
func (m *copier) verify(filled int) {
	t := m.bed.t
	m.bed.await("the last write", func() bool { return m.db.Set(t.Context(), "end", []byte("end")) == nil })
	m.bed.await("the watcher has seen it", m.done.Load)
	check(t, m.err)
	var items map[string]string
	m.bed.await("a listing", func() bool { items = m.list(t.Context()); return items != nil })
	if !maps.Equal(items, m.items) {
		t.Errorf("the watcher's %d items differ from the database's %d", len(m.items), len(items))
	}
	for i := range filled {
		if len(items[fmt.Sprint("item", i)]) != 1000 {
			t.Fatalf("item %d is lost", i)
		}
	}
}

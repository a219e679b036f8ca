package simulated

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil/linear"
)

const accounts, openingBalance = 6, 5_000_000

// counterKey counts the transfers. It follows the keys of the accounts.
var counterKey = linear.KeyName(bankGroup, accounts)

// A bank is the workload of transfers between accounts, whose total never changes. The first transfer
// opens all accounts, and so does the first after a flush.
type bank struct {
	load *load

	mu     sync.Mutex
	latest receipt // of the acknowledged transfers, the one that began last
}

// A receipt is the value of the counter after a transfer.
type receipt struct {
	count int
	call  time.Duration
}

func (b *bank) transfer(u user, rng *rand.Rand) error {
	call := b.load.now()
	order, amount := rng.Perm(accounts), 1+rng.Uint64N(99)
	got, err := u.execute(transactionOf([]linear.Op{
		{Verb: linear.Count, Group: bankGroup, Key: accounts, Delta: 1},
		{Verb: linear.Count, Group: bankGroup, Key: order[0], Delta: amount, Down: true},
		{Verb: linear.Count, Group: bankGroup, Key: order[1], Delta: amount},
	}))
	switch {
	case err != nil:
		return err
	case got.Failed == 1:
		return b.open(u)
	case got.Failed != 0:
		return fmt.Errorf("the counter exists without account %d", order[got.Failed-2])
	}
	count, err := strconv.Atoi(*(*got.Parts)[0].Value)
	b.mu.Lock()
	defer b.mu.Unlock()
	if call > b.latest.call {
		b.latest = receipt{count, call}
	}
	return err
}

func (b *bank) open(u user) error {
	adds := []linear.Op{{Verb: linear.Store, Mode: linear.ModeAdd, Group: bankGroup, Key: accounts, Value: "0"}}
	for key := range accounts {
		adds = append(adds, linear.Op{Verb: linear.Store, Mode: linear.ModeAdd, Group: bankGroup, Key: key, Value: fmt.Sprint(openingBalance)})
	}
	got, err := u.execute(transactionOf(adds))
	if err == nil && got.Failed > 1 {
		return fmt.Errorf("account %d exists without the counter", got.Failed-2)
	}
	return err
}

func (b *bank) acknowledged() receipt {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.latest
}

// audit reads all accounts in one transaction.
func (b *bank) audit(u user, _ *rand.Rand) error {
	var gets []linear.Op
	for key := range accounts + 1 {
		gets = append(gets, linear.Op{Verb: linear.Get, Group: bankGroup, Key: key})
	}
	before := b.acknowledged()
	got, err := u.execute(transactionOf(gets))
	if err != nil {
		return err
	}
	items := contents{}
	for op, got := range transactionOf(gets).Replies(got) {
		if got.Status == linear.Done {
			items[op.KeyName()] = version{value: *got.Value}
		}
	}
	return b.check(items, before)
}

// check wants an atomic view of the bank, which has an earlier transfer.
func (b *bank) check(items contents, earlier receipt) error {
	var balances []int
	total := 0
	for key := range accounts {
		if v, ok := items[linear.KeyName(bankGroup, key)]; ok {
			balances = append(balances, v.number())
			total += v.number()
		}
	}
	counter, opened := items[counterKey]
	switch {
	case opened && total != accounts*openingBalance, !opened && len(balances) > 0:
		return fmt.Errorf("the balances %v have the total %d, with the counter %q", balances, total, counter.value)
	case counter.number() < earlier.count && !b.load.items.flushedSince(earlier.call):
		return fmt.Errorf("the counter is %q after transfer %d was acknowledged", counter.value, earlier.count)
	}
	return nil
}

func (u *textUser) backUp() ([]byte, error) {
	lines, err := u.maintain("backup\r\n", "BACKUP ")
	if err != nil {
		return nil, err
	}
	var position, size int
	if _, err := fmt.Sscanf(lines[0], "BACKUP %d %d", &position, &size); err != nil {
		return nil, err
	}
	backup := make([]byte, size+len("\r\n"))
	_, err = io.ReadFull(u.in, backup)
	return backup[:size], failed(unknown, err)
}

// backUp takes a backup, and checks the bank in it.
func (b *bank) backUp(u *textUser) error {
	before := b.acknowledged()
	backup, err := u.backUp()
	if err != nil {
		return err
	}
	items := contents{}
	_, _, err = wal.ReadSnapshot(bytes.NewReader(backup), "backup", 1, func(block []byte) error {
		return store.Items(block, func(_ uint64, data []byte) error {
			r, err := store.ParseRecord(data)
			if err == nil && r.Effects[0].Kind == store.Put {
				items[string(r.Effects[0].Key)] = version{value: string(r.Effects[0].AppendValue(nil))}
			}
			return err
		})
	})
	if err != nil {
		return err
	}
	return b.check(items, before)
}

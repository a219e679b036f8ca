package store

import (
	"fmt"
	"slices"
	"testing"

	"weensydb/internal/storage/lock"
)

// fullTenant returns a Table in which the prefix a: has exactly its quota of unevictable data: the item
// a:item, the lock a:held, and a leased message, which ack acknowledges.
func fullTenant(t *testing.T, policy Eviction) (e *evictingTable, ack Request) {
	e = &evictingTable{Table: newQuotaTable(t, evictingMemory, new(Counter), sizes{"a:": 1 << 20}), t: t}
	e.SetEviction(policy)
	e.set("a:item", 100, Never)
	e.set("a:ttl", 100, farExpiry)
	e.set("b:item", 200, Never)
	e.coordinate(lock.Request{Op: lock.Lock, Names: []string{"a:held"}, TTL: 1000})
	box := []string{"a:box"}
	e.coordinate(lock.Request{Op: lock.Send, Names: box, Body: evictingValue[:1000]})
	take := coordinating(lock.Request{Op: lock.Take, Names: box, TTL: 1000})
	e.do(&take)
	sizes{"a:": e.usageOf("a:").Unevictable, "b:": 1 << 20, "*": 0}.apply(e.Table)
	taken := take.Lock.Answer
	return e, coordinating(lock.Request{Op: lock.Ack, Names: box, Number: taken.Number, Token: taken.Token})
}

func coordinating(r lock.Request) Request {
	return Request{Op: Coordinate, Lock: &Coordination{Request: r, Answered: func() {}}}
}

func storing(key string, size int, expiry int64) Request {
	return Request{Op: Set, Key: []byte(key), Value: evictingValue[:size], Expiry: expiry}
}

func together(name string, requests ...Request) Request {
	return Request{Op: Transact, Tx: &Transaction{Name: name, Requests: requests, Outcomes: make([]Outcome, len(requests))}}
}

func TestQuotaRefusesUnevictableGrowth(t *testing.T) {
	locking := func(wait int64, names ...string) Request {
		return coordinating(lock.Request{Op: lock.Lock, Names: names, TTL: 1000, Wait: wait})
	}
	item := []byte("a:item")
	none, expiring, always := []Eviction{EvictNone}, []Eviction{EvictExpiring}, []Eviction{EvictNone, EvictExpiring, EvictAny}
	unlessAny := always[:2]
	restoring := coordinating(lock.Request{Op: lock.Send, Names: []string{"a:box"}})
	restoring.Uncounted = true
	_, ack := fullTenant(t, EvictNone)
	for name, c := range map[string]struct {
		request Request
		refused []Eviction
	}{
		"new item":            {storing("a:new", 1, Never), unlessAny},
		"new item with a TTL": {storing("a:new", 1, farExpiry), none},
		"larger value":        {storing("a:item", 101, Never), unlessAny},
		"append":              {Request{Op: Append, Key: item, Value: []byte("x")}, unlessAny},
		"same size":           {Request{Op: Set, Key: item, Value: evictingValue[:100], Flags: 1}, nil},
		"add a TTL":           {Request{Op: Touch, Key: item, Expiry: farExpiry}, nil},
		"remove a TTL":        {Request{Op: Touch, Key: []byte("a:ttl")}, expiring},
		"delete":              {Request{Op: Delete, Key: item}, nil},
		"exchange":            {Request{Op: Exchange, Key: []byte("b:item"), Key2: item}, unlessAny},
		"other prefix":        {storing("b:new", 1000, Never), nil},
		"unlisted prefix":     {storing("c:new", 1, Never), unlessAny},

		"lock":                {locking(0, "b:new", "a:new"), always},
		"other prefix's lock": {locking(0, "b:new"), nil},
		"wait for a lock":     {locking(10, "a:held"), nil},
		"wait for more locks": {locking(10, "a:held", "a:new"), always},
		"send":                {coordinating(lock.Request{Op: lock.Send, Names: []string{"a:box"}}), always},
		"restore a message":   {restoring, nil},
		"wait for a message":  {coordinating(lock.Request{Op: lock.Receive, Names: []string{"a:empty"}, Wait: 10}), nil},

		"rename":             {together("", storing("a:name", 100, Never), Request{Op: Delete, Key: item}), nil},
		"take over an item":  {together("", Request{Op: Delete, Key: []byte("b:item")}, storing("a:new", 1, Never)), unlessAny},
		"store a message":    {together("", storing("a:new", 1000, Never), ack), nil},
		"store more than it": {together("", storing("a:new", 2000, Never), ack), unlessAny},
		"prepare":            {together("tx", storing("a:new", 1, Never)), unlessAny},
	} {
		for _, policy := range always {
			t.Run(name+"/"+policy.String(), func(t *testing.T) {
				e, _ := fullTenant(t, policy)
				before := e.Position()
				status := e.do(&c.request)
				if !slices.Contains(c.refused, policy) {
					if status != OK && status != Waits {
						t.Errorf("the status is %d", status)
					}
					return
				}
				if status != NoMemory || e.Position() != before {
					t.Errorf("the status is %d, and %d records were logged", status, e.Position()-before)
				}
				stats, byPrefix := e.Stats(), e.usageOf("a:").Refused+e.usageOf("*").Refused
				if stats.Refused != 1 || stats.RefusedByQuota != 1 || byPrefix != 1 {
					t.Errorf("%d refusals, %d by quotas, %d by prefix", stats.Refused, stats.RefusedByQuota, byPrefix)
				}
			})
		}
	}
}

// As with full memory, a value that could be evicted must not outlive the set that should have replaced it.
func TestQuotaLeavesNoStaleValue(t *testing.T) {
	e, _ := fullTenant(t, EvictExpiring)
	if status := e.set("a:ttl", 100, Never); status != NoMemory || e.get("a:ttl") {
		t.Errorf("the status is %d; the old value exists: %v", status, e.get("a:ttl"))
	}
}

func TestQuotaSparesCommitsAndImports(t *testing.T) {
	e, _ := fullTenant(t, EvictNone)
	block := e.Shard().Export(nil, []byte("b:item"))
	e.do(&Request{Op: Delete, Key: []byte("b:item")})
	prepare := together("tx", storing("b:new", 100, Never))
	e.do(&prepare)
	sizes{"b:": 0}.apply(e.Table)
	committed := e.do(&Request{Op: Commit, Key: []byte("tx")})
	_, imported := e.Shard().Import(block, func([]byte) bool { return true })
	if committed != OK || imported != OK || e.count("b:") != 2 {
		t.Errorf("the commit has status %d and the import %d; %d items exist", committed, imported, e.count("b:"))
	}
	if status := e.set("b:new", 99, Never); status != OK {
		t.Errorf("a smaller value above the quota has status %d", status)
	}
}

func TestFlushFreesAQuotaAtOnce(t *testing.T) {
	e, _ := fullTenant(t, EvictNone)
	locks := e.usageOf("a:").Locks
	e.do(&Request{Op: Flush})
	if used := e.usageOf("a:").Used(); used != locks || e.set("a:new", 100, Never) != OK {
		t.Errorf("%d bytes are used, %d of them by locks; the status is %d", used, locks, e.res.Status)
	}
}

// Adding a TTL is free, so trading its bytes for data would let a prefix grow without bound.
func TestQuotaGivesNoCreditForATTL(t *testing.T) {
	e, _ := fullTenant(t, EvictNone)
	item := []byte("a:item")
	e.do(&Request{Op: Touch, Key: item, Expiry: farExpiry})
	trade := together("", Request{Op: Delete, Key: item}, storing("a:name", 101, Never))
	if status := e.do(&trade); status != NoMemory {
		t.Errorf("the status is %d", status)
	}
}

func TestRefusalTellsAQuotaFromTheMemory(t *testing.T) {
	e, _ := fullTenant(t, EvictExpiring)
	want := func(what string, req Request, number uint64) {
		t.Helper()
		var res Result
		e.Execute(&req, e.Clock(0), &res)
		if res.Status != NoMemory || res.Number != number {
			t.Errorf("%s: status %d with the number %d, want %d", what, res.Status, res.Number, number)
		}
	}
	want("a set", storing("a:new", 1, Never), QuotaFull)
	want("a transaction", together("", storing("a:new", 1, Never)), QuotaFull)
	want("a lock", coordinating(lock.Request{Op: lock.Lock, Names: []string{"a:new"}, TTL: 1000}), QuotaFull)
	want("a set that evicts the old item", storing("a:ttl", 1000, Never), Evicted)

	sizes{"b:": 1 << 40}.apply(e.Table)
	for i := 0; e.do(new(storing(fmt.Sprint("b:", i), 10_000, Never))) == OK; i++ {
	}
	want("a set without memory", storing("b:new", 60_000, Never), 0)
}

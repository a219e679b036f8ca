package weensydb

import (
	"bytes"
	"context"
	"time"

	"weensydb/client"
	"weensydb/internal/backend"
	"weensydb/lock"
	"weensydb/wire"
)

// Locks, elections and mailboxes are the same whether the database is in the program or
// on the network: package client has them, and these are other names for them.
type (
	// Mutex is a lock that one client at a time holds: see DB.Mutex.
	Mutex = client.Mutex

	// Grant is a lock that is held.
	Grant = client.Grant

	// HeldLock describes a lock that is held: see DB.Locks.
	HeldLock = client.HeldLock

	// Election makes one of its candidates the leader: see DB.Election.
	Election = client.Election

	// Leader is who was elected.
	Leader = client.Leader

	// Mailbox keeps messages until somebody has received them: see DB.Mailbox.
	Mailbox = client.Mailbox

	// Message was taken from a mailbox.
	Message = client.Message
)

// Mutex returns the lock of that name. If there are several names, all of them are
// locked together or none is: at most 64. The names are as those of keys, and have
// nothing to do with them.
func (db *DB) Mutex(names ...string) *Mutex { return client.NewMutex(embedded{db}, names...) }

// Election returns the election of that name, which is that of a lock and a key.
func (db *DB) Election(name string) *Election { return client.NewElection(embedded{db}, name) }

// Mailbox returns the mailbox of that name, which is as that of a key and has nothing to
// do with it. It need not be made, and is gone when it is empty.
func (db *DB) Mailbox(name string) *Mailbox { return client.NewMailbox(embedded{db}, name) }

// Locks returns the held locks whose names begin with prefix, in order of their names.
func (db *DB) Locks(ctx context.Context, prefix string) ([]HeldLock, error) {
	q := &backend.Query{Kind: backend.Locks, Range: lock.Range{Prefix: prefix}}
	if err := db.host().Read(ctx, q); err != nil {
		return nil, &OpError{Op: "Locks", Key: prefix, Err: err}
	}
	var held []HeldLock
	for _, l := range q.Locks {
		held = append(held, HeldLock{Name: l.Name, Fence: l.Fence, TTL: time.Duration(l.Left) * time.Millisecond, Waiters: l.Waiting})
	}
	return held, nil
}

// Coordinator returns the single requests that Mutex and Mailbox are built on. It is for
// libraries that manage their own leases, such as package naming.
func (db *DB) Coordinator() client.Coordinator { return embedded{db} }

// Life ends when the database begins to close.
func (e embedded) Life() context.Context { return e.db.host().Life }

// Coordinate answers r when the log is synced up to all that the answer rests on.
func (e embedded) Coordinate(ctx, patience context.Context, r *wire.Coordination) (client.Answer, error) {
	c, began := &backend.Call{Request: backend.Coordinate(backend.LockRequest(r))}, time.Now()
	c.Request.Key, c.Request.Value = []byte(r.Names[0]), r.Body // for check
	if err := e.db.run(ctx, patience, c); err != nil {
		return client.Answer{}, err
	}
	d := &c.Request.Lock.Answer
	ends := client.LeaseEnds(began, d.Waited, d.TTL)
	return client.Answer{Number: d.Number, Token: d.Token, Body: bytes.Clone(d.Body), Ends: ends}, nil
}

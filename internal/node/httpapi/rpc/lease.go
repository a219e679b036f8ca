package rpc

import (
	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/wire"
)

// database returns the identity of the database. It is cached, because a follower must ask its leader.
func (c *call) database() (string, error) {
	if known := c.handler.knownIdentity.Load(); known != 0 {
		return wire.FormatIdentity(known), nil
	}
	return c.askDatabase()
}

func (c *call) askDatabase() (string, error) {
	q, err := c.identity()
	if err != nil {
		return "", err
	}
	c.handler.knownIdentity.Store(q.Database)
	return wire.FormatIdentity(q.Database), nil
}

// checkIdentity fails unless the database has the given identity.
func (c *call) checkIdentity(identity string) error {
	if identity == wire.FormatIdentity(c.handler.knownIdentity.Load()) {
		return nil
	}
	// A recovered shard 0 reports an identity of its own until it has found the other shards.
	own, err := c.askDatabase()
	if err == nil && identity != own {
		return failure(api.Reason_REASON_LEASE_LOST, "the lease is from another database")
	}
	return err
}

// planLeased validates and authorizes op on a grant or a delivery, which is given either as a lease
// or as the other arguments.
func (c *call) planLeased(op wire.Op, lease *api.Lease, name string, number, token uint64) (lock.Request, error) {
	if lease != nil {
		if name != "" || number != 0 || token != 0 {
			return lock.Request{}, errInvalid("give either a lease or a name and its tokens, not both")
		}
		if lease.Identity == "" {
			return lock.Request{}, errInvalid("a lease needs an identity")
		}
		name, number, token = lease.Name, lease.Number, lease.Token
	}
	err := c.checkNames(op, name)
	if err == nil && lease != nil {
		err = c.checkIdentity(lease.Identity)
	}
	return lock.Request{Op: backend.Operations[op].Lock, Names: []string{name}, Number: number, Token: token}, err
}

package rpc

import (
	"cmp"
	"context"
	"sync"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/backend/audit"
	"weensydb/internal/wire"
)

func serveDeletePrefix(c *call, m *api.DeletePrefixRequest) (*api.DeletePrefixResponse, error) {
	if refusal := backend.CheckDeletion(string(m.Prefix)); refusal != nil {
		return nil, failureOf(refusal)
	}
	if err := c.authorize(wire.DeletePrefix, m.Prefix); err != nil {
		return nil, err
	}
	if err := c.checkEnabled(wire.DeletePrefix); err != nil {
		return nil, err
	}
	var deleted int
	err := c.audited(c.action(wire.DeletePrefix.String(), audit.Text("prefix", m.Prefix)), func() (err error) {
		deleted, err = c.deletePrefix(string(m.Prefix))
		return err
	})
	if err != nil {
		return nil, err
	}
	return &api.DeletePrefixResponse{Deleted: uint64(deleted)}, nil
}

func (c *call) deletePrefix(prefix string) (int, error) {
	c.setWriteDeadline(false)
	defer c.setWriteDeadline(true)
	patience, cancel := context.WithCancelCause(c.ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	watching.Go(func() { cancel(c.interruption(patience, nil)) })

	deletion := backend.Deletion{Prefix: prefix, User: c.User, Grant: c.grant, Impatient: c.impatient}
	deleted, failed := c.host.DeletePrefix(c.ctx, patience, deletion)
	if failed == nil {
		return deleted, nil
	}
	err := failureOf(failed)
	if cause := cmp.Or(context.Cause(c.ctx), context.Cause(patience)); cause != nil {
		err = errInterrupted(cause)
	}
	if deleted > 0 || failed.Stage == backend.Unknown {
		err = errUnknown(err)
	}
	return deleted, err
}

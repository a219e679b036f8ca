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

// prefixService is separate from kvService, whose Go interfaces are released and cannot grow.
type prefixService struct{}

func (prefixService) DeletePrefix(ctx context.Context, m *api.DeletePrefixRequest) (*api.DeletePrefixResponse, error) {
	return unary(ctx, func(c *call) (*api.DeletePrefixResponse, error) {
		if len(m.Prefix) == 0 || len(m.Prefix) > wire.MaxKeyLen {
			return nil, errInvalid("the prefix must have 1 to %d bytes", wire.MaxKeyLen)
		}
		if err := c.authorize(wire.DeletePrefix, m.Prefix); err != nil {
			return nil, err
		}
		if c.limits.DisableFlush {
			return nil, failure(api.Reason_REASON_DENIED, "flush_all and deleting by prefix are disabled on this server")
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
	})
}

func (c *call) deletePrefix(prefix string) (int, error) {
	c.setWriteDeadline(false)
	defer c.setWriteDeadline(true)
	patience, cancel := context.WithCancelCause(c.ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	watching.Go(func() { cancel(c.interruption(patience, nil)) })

	deleted, failed := c.host.DeletePrefix(c.ctx, patience, backend.Deletion{Prefix: prefix, User: c.User, Grant: c.grant})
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

package admin

import (
	"log/slog"

	"weensydb/internal/backend/audit"
)

// keyHolder is the user of an administrator's call. No user's name has a space.
const keyHolder = "cluster key"

// A detailed request has arguments that belong in the audit log.
type detailed interface{ details() []slog.Attr }

// Action describes the call for the audit log. ok is false if the operation is not audited, or if the node that has
// forwarded the call has logged it.
func (c Call) Action() (action audit.Action, ok bool) {
	action = audit.Action{Name: c.Name, User: keyHolder}
	if request, ok := c.Request.(detailed); ok {
		action.Details = request.details()
	}
	if c.Shard != nil {
		action.Details = append(action.Details, slog.Int("of_shard", *c.Shard))
	}
	return action, c.Audited && !c.Forwarded
}

func (q TransferRequest) details() []slog.Attr { return target(q.To) }
func (q RemoveRequest) details() []slog.Attr   { return target(q.ID) }

func (q EvictRequest) details() []slog.Attr {
	return []slog.Attr{slog.String("policy", q.Policy.String())}
}

func (q CommandRequest) details() []slog.Attr {
	return []slog.Attr{slog.Int("of_shard", q.Command.Shard.ID)}
}

func target(node uint64) []slog.Attr {
	if node == 0 {
		return nil
	}
	return []slog.Attr{slog.Uint64("target", node)}
}

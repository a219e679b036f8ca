// Package hook calls the Hook of packages client and weensydb.
package hook

import (
	"context"

	"weensydb/internal/wire"
)

// Hook is documented as client.Hook.
type Hook = interface {
	Start(ctx context.Context, op string, keys []string) (end func(err error))
}

// A Span is an operation in progress. It is nil if no hook observes it.
type Span func(err error)

// Start reports an operation to h, which may be nil. Use it as
//
//	defer hook.Start(ctx, h, "Get", key).End(&err)
func Start(ctx context.Context, h Hook, op string, keys ...string) Span {
	if h == nil {
		return nil
	}
	return h.Start(ctx, op, append([]string(nil), keys...)) // a copy, so that keys can stay on the stack
}

// Name returns the name under which a request about locks or mailboxes is reported.
func Name(op wire.Op) string {
	if op == wire.Claim || op == wire.Reserve { // they are takes with a longer reply
		op = wire.Take
	}
	return op.String()
}

// End reports the result.
func (s Span) End(err *error) {
	if s != nil {
		s(*err)
	}
}

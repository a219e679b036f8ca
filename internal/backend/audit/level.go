package audit

import (
	"context"
	"log/slog"
)

type lineKey struct{}

// lineContext accompanies each line of a Log.
var lineContext = context.WithValue(context.Background(), lineKey{}, true)

// AtAnyLevel returns a handler that is like h, but accepts the lines of a Log whatever their level.
func AtAnyLevel(h slog.Handler) slog.Handler { return anyLevel{h} }

type anyLevel struct{ slog.Handler }

func (h anyLevel) Enabled(ctx context.Context, level slog.Level) bool {
	return h.Handler.Enabled(ctx, level) || ctx.Value(lineKey{}) != nil
}

func (h anyLevel) WithAttrs(attrs []slog.Attr) slog.Handler {
	return anyLevel{h.Handler.WithAttrs(attrs)}
}

func (h anyLevel) WithGroup(name string) slog.Handler { return anyLevel{h.Handler.WithGroup(name)} }

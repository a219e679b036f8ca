package replica

import (
	"context"
	"fmt"
	"log/slog"
)

// raftLogger implements raft.Logger. The Replica reports elections itself, so the library's
// progress messages are debug output.
type raftLogger struct{ logger *slog.Logger }

func (l raftLogger) log(level slog.Level, format string, v []any) {
	if !l.logger.Enabled(context.Background(), level) {
		return
	}
	text := fmt.Sprint(v...)
	if format != "" {
		text = fmt.Sprintf(format, v...)
	}
	l.logger.Log(context.Background(), level, "raft", "event", text)
}

func (raftLogger) Debug(...any)                       {}
func (raftLogger) Debugf(string, ...any)              {}
func (l raftLogger) Info(v ...any)                    { l.log(slog.LevelDebug, "", v) }
func (l raftLogger) Infof(format string, v ...any)    { l.log(slog.LevelDebug, format, v) }
func (l raftLogger) Warning(v ...any)                 { l.log(slog.LevelWarn, "", v) }
func (l raftLogger) Warningf(format string, v ...any) { l.log(slog.LevelWarn, format, v) }
func (l raftLogger) Error(v ...any)                   { l.log(slog.LevelError, "", v) }
func (l raftLogger) Errorf(format string, v ...any)   { l.log(slog.LevelError, format, v) }
func (raftLogger) Fatal(v ...any)                     { panic(fmt.Sprint(v...)) }
func (raftLogger) Fatalf(format string, v ...any)     { panic(fmt.Sprintf(format, v...)) }
func (raftLogger) Panic(v ...any)                     { panic(fmt.Sprint(v...)) }
func (raftLogger) Panicf(format string, v ...any)     { panic(fmt.Sprintf(format, v...)) }

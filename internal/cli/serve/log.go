package serve

import (
	"bytes"
	"io"
	"log/slog"
	"time"

	"weensydb/internal/backend/audit"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/logqueue"
	"weensydb/internal/cli/session"
)

// A serverLog is everything that a server writes to standard error.
type serverLog struct {
	*slog.Logger
	out  *logqueue.Writer
	sink *logSink
}

// newLog returns a log that never blocks. The caller must close its queue, out.
func (o *Options) newLog(stderr io.Writer) *serverLog {
	l := &serverLog{sink: &logSink{out: stderr, json: o.JSON, flushed: make(chan struct{}, 1)}}
	l.out = logqueue.New(l.sink)
	options := &slog.HandlerOptions{Level: o.Level}
	var handler slog.Handler = slog.NewTextHandler(l.out, options)
	if o.JSON {
		handler = slog.NewJSONHandler(textio.JSONWriter{Writer: l.out}, options)
	}
	l.Logger = slog.New(audit.AtAnyLevel(handler))
	return l
}

// report writes err, if any, and returns a silent error with its exit code.
func (l *serverLog) report(err error) error {
	if err == nil {
		return nil
	}
	if !l.sink.json {
		return &exit.Failure{Code: (&session.Session{Stderr: l.out}).Report(err)}
	}
	for _, e := range exit.JoinMistakes(nil, err) {
		l.Error(exit.ErrorText(e), "exit_code", exit.Code(err))
	}
	return &exit.Failure{Code: exit.Code(err)}
}

// flush waits up to one second for the queued messages to be written.
func (l *serverLog) flush() {
	l.out.Write(nil)
	select {
	case <-l.sink.flushed:
	case <-time.After(time.Second):
	}
}

// A logSink receives the messages that leave the queue.
type logSink struct {
	out     io.Writer
	json    bool
	flushed chan struct{} // signaled by an empty message
}

func (s *logSink) Write(message []byte) (int, error) {
	switch {
	case len(message) == 0:
		chans.Signal(s.flushed)
	case s.json && message[0] != '{': // the queue's own notice of dropped messages
		_, text, _ := bytes.Cut(message, []byte(" msg="))
		slog.New(slog.NewJSONHandler(s.out, nil)).Warn(string(bytes.ReplaceAll(bytes.TrimSpace(text), []byte(`"`), nil)))
	default:
		return s.out.Write(message)
	}
	return len(message), nil
}

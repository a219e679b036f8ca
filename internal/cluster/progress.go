package cluster

import (
	"io"
	"log/slog"
	"time"

	"weensydb/internal/cluster/admin"
)

// progressInterval is how often a long operation is logged.
const progressInterval = 2 * time.Second

// An operation shows its progress in the node's status and in the log.
type operation struct {
	view   *view
	logger *slog.Logger

	// Guarded by view.mu:
	admin.Progress
	logged time.Time
}

func (v *view) begin(activity string, logger *slog.Logger) *operation {
	return &operation{view: v, logger: logger, Progress: admin.Progress{Activity: activity}, logged: time.Now()}
}

func (o *operation) show(done, total int64) {
	o.view.mu.Lock()
	o.Done, o.Total, o.view.operation = done, total, o
	due := time.Since(o.logged) >= progressInterval
	if due {
		o.logged = time.Now()
	}
	o.view.mu.Unlock()
	if due {
		o.logger.Info(o.Activity, "percent", 100*done/max(total, 1), "bytes", done, "total", total)
	}
}

func (o *operation) end() {
	o.view.mu.Lock()
	defer o.view.mu.Unlock()
	if o.view.operation == o {
		o.view.operation = nil
	}
}

type progressReader struct {
	source      io.Reader
	progress    *operation
	done, total int64
}

func (r *progressReader) Read(b []byte) (int, error) {
	n, err := r.source.Read(b)
	r.done += int64(n)
	r.progress.show(r.done, r.total)
	return n, err
}

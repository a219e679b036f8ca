package server_test

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
)

func TestSettingsHaveTrueValues(t *testing.T) {
	t.Parallel()
	for verbosity, level := range []slog.Level{slog.LevelWarn, slog.LevelInfo, slog.LevelDebug} {
		c := openStatsCache(t, func(c *weensydb.Config) {
			c.Logger = slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{Level: level}))
			c.Memcache = []string{"unix:" + filepath.Join(testutil.SocketDir(t), "s")}
			c.SocketMode = 0o660
		})
		settings := c.statValues(t, "stats settings")
		settings.want(t, fmt.Sprintf("verbosity %d umask 660 memory_file NULL client_flags_size 4", verbosity))
		settings.want(t, "read_buf_mem_limit "+c.statValues(t, "stats")["buffer_limit"])
		if backlog, err := os.ReadFile("/proc/sys/net/core/somaxconn"); err == nil {
			settings.want(t, "tcp_backlog "+string(backlog))
		}
	}
}

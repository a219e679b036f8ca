package server

import (
	"context"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
)

// verbosity returns the level of the server log as a count of memcached's -v.
func verbosity(l *slog.Logger) int {
	switch ctx := context.Background(); {
	case l.Enabled(ctx, slog.LevelDebug):
		return 2
	case l.Enabled(ctx, slog.LevelInfo):
		return 1
	}
	return 0
}

// listenBacklog returns the system's maximum, which package net uses. It is known only on Linux.
var listenBacklog = sync.OnceValues(func() (int, error) {
	text, err := os.ReadFile("/proc/sys/net/core/somaxconn")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(string(text)))
})

// socketMode returns the permissions of a Unix socket, or 0 if addr has no file.
func socketMode(addr net.Addr) os.FileMode {
	if socket, ok := addr.(*net.UnixAddr); ok {
		if info, err := os.Stat(socket.Name); err == nil {
			return info.Mode().Perm()
		}
	}
	return 0
}

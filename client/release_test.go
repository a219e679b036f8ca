package client

import (
	"errors"
	"strings"
	"testing"
)

func TestOldServerIsRefused(t *testing.T) {
	replies := map[string]string{"version": "VERSION 1.6.45-weensydb-0.6.0", "nowait": "OK", "identity": "IDENTITY 00000000000000ab"}
	replies["protocol stamps"] = "ERROR"
	addr := serveTalk(t, eachLine(func(line string) string { return replies[strings.TrimSpace(line)] + "\r\n" }))
	_, openErr := Open(Config{Addr: addr, Timeout: longWait})
	lazy, err := Open(Config{Addr: addr, Timeout: longWait, LazyConnect: true})
	must(t, err)
	defer lazy.Close()
	for _, err := range []error{openErr, lazy.Ping(t.Context())} {
		if !errors.Is(err, errors.ErrUnsupported) || !strings.Contains(err.Error(), "runs WeensyDB 0.6.0, and this client needs 0.7.0") {
			t.Errorf("got %v", err)
		}
	}
}

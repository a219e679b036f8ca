//go:build unix

package client

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/clients/lowlevel"
)

// TestTooLargeNotSent: a server does not believe a length beyond 2 GiB, and would take the
// value behind it for requests. So what no server takes does not leave the client, whichever
// way it wants to go. Nobody touches these bytes: they cost nothing.
func TestTooLargeNotSent(t *testing.T) {
	value, err := syscall.Mmap(-1, 0, maxItemSize, syscall.PROT_READ, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	must(t, err)
	defer syscall.Munmap(value)
	cl := newClient(Config{Timeout: time.Millisecond}) // without a connection
	defer cl.Close()
	for name, err := range map[string]error{
		"Set":    cl.Set(t.Context(), "k", value),
		"Send":   cl.Mailbox("k").Send(t.Context(), value),
		"Commit": network{cl}.Commit(t.Context(), "", []lowlevel.Step{{Kind: lowlevel.Put, Key: "k", Value: value}}),
	} {
		if !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

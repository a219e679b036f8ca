//go:build !linux

package endpoint

import "syscall"

func prepare(_, _ string, _ syscall.RawConn) error { return nil }

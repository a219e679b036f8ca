//go:build !linux

package backend

import "runtime"

func yield() { runtime.Gosched() }

//go:build !linux

package disk

import "os"

func nextData(_ *os.File, at int64) (int64, bool) { return at, true }
func withoutReadAhead(*os.File) (restore func())  { return func() {} }

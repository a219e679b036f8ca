//go:build !linux

package load

import "time"

func exactProcessorTime(int) (time.Duration, bool) { return 0, false }

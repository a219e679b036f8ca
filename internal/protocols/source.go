package protocols

import (
	"embed"

	"weensydb/internal/base/source"
)

// courseFiles are shown in the laboratory's lessons.
//
//go:embed commit/coordinator.go commit/termination.go commit/worker.go
//go:embed clock/clock.go election/bully.go election/contest.go mutex/classic.go mutex/lock.go
//go:embed byzantine/client.go byzantine/order.go mutex/elected.go mutex/queue.go mutex/ring.go
var courseFiles embed.FS

func init() { source.Register("internal/protocols", courseFiles) }

package replica

import (
	"embed"

	"weensydb/internal/base/source"
)

// courseFiles are shown in the laboratory's lessons.
//
//go:embed election.go election/timer.go transfer.go
var courseFiles embed.FS

func init() { source.Register("internal/cluster/replica", courseFiles) }

package simulation

import (
	"embed"

	"weensydb/internal/source"
)

// courseFiles are shown in the laboratory's lessons.
//
//go:embed disk.go
var courseFiles embed.FS

func init() { source.Register("internal/cluster/simulation", courseFiles) }

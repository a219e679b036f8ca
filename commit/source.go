package commit

import (
	"embed"

	"weensydb/internal/source"
)

// courseFiles are shown in the laboratory's lessons.
//
//go:embed coordinator.go termination.go worker.go
var courseFiles embed.FS

func init() { source.Register("commit", courseFiles) }

package storage

import (
	"embed"

	"weensydb/internal/source"
)

// courseFiles are shown in the laboratory's lessons.
//
//go:embed outline.go
var courseFiles embed.FS

func init() { source.Register("internal/cluster/storage", courseFiles) }

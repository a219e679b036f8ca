// Package examples embeds the parts of the example programs that the laboratory's course shows.
// It exports nothing. The programs are in its subdirectories.
package examples

import (
	"embed"

	"weensydb/internal/base/source"
)

// courseFiles are shown in the laboratory's lessons.
//
//go:embed fileservice/client.go fileservice/crash.go fileservice/filepb/files/v1/files.proto
var courseFiles embed.FS

func init() { source.Register("examples", courseFiles) }

// Package lab embeds the files of the packages below it that the course shows.
package lab

import (
	"embed"

	"weensydb/internal/source"
)

// courseFiles are shown in the laboratory's lessons.
//
//go:embed fork/lesson_linux.go ipc/methods.go sockets/lessons_unix.go subnet/subnet.go
//go:embed stepserver/execute.go stepserver/session.go stepserver/step?.go stepserver/table.go
//go:embed threads/buffer.go threads/counter.go threads/locks.go threads/passtheball.go
//go:embed threads/philosophers.go threads/semaphore.go threads/tocttou.go
var courseFiles embed.FS

func init() { source.Register("internal/lab", courseFiles) }

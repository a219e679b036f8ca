//go:build !unix

package sockets

import (
	"errors"
	"io"
)

// Run reports that the lessons need a Unix system.
func (Lesson) Run(io.Writer, func()) error {
	return errors.New("these are Unix system calls; on Windows, run the command in WSL")
}

//go:build !linux

package fork

import (
	"errors"
	"io"
)

// Run reports that the demonstration needs Linux.
func Run(io.Writer) error {
	return errors.New("a Go program can fork safely only on Linux; run the command in a container or in WSL")
}

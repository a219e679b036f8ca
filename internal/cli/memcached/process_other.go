//go:build !unix

package memcached

import (
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
)

func switchUser(name string) (notice string, err error) {
	if name != "" {
		err = exit.Misused("-u %s: not supported on this system: start the server as that user", name)
	}
	return "", err
}

func startDaemon(*session.Session) error {
	return exit.Misused("-d: not supported on this system: use a service manager")
}

// A parent exists only on Unix.
type parent struct{}

func daemonParent() *parent                  { return nil }
func (*parent) chooseLog(string, bool) error { return nil }
func (*parent) release() error               { return nil }

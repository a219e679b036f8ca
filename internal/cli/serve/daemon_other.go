//go:build !unix

package serve

import "os"

// handleDaemonSignals does nothing: only Unix has these signals.
func handleDaemonSignals(chan<- os.Signal) {}

func notifySave(chan<- os.Signal) {}

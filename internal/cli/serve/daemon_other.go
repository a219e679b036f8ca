//go:build !unix

package serve

// ignoreDaemonSignals does nothing: only Unix has these signals.
func ignoreDaemonSignals() {}

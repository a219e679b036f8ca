//go:build !unix

package main

// ignoreDaemonSignals does nothing: only Unix has these signals.
func ignoreDaemonSignals() {}

//go:build !linux

package ports

// Holder returns empty strings: the lookup is implemented only on Linux.
func Holder(string) (pid, name string) { return "", "" }

//go:build !(linux || darwin || freebsd || netbsd || openbsd || dragonfly || windows)

package disk

import "os"

// This system has no lock that ends with the process.
func tryLock(*os.File) bool { return true }
func unlock(*os.File)       {}

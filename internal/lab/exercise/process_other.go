//go:build !unix

package exercise

import "os/exec"

// killChildrenToo does nothing without process groups. A child sees the end of its input.
func killChildrenToo(*exec.Cmd) {}

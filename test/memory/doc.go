// Package memory checks that a server stays within its memory limit, whatever its clients do. It
// runs every operation from hundreds of misbehaving clients against real processes, on Linux.
//
// The tests need the build tag integration.
package memory

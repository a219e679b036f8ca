// Package fork shows which memory two processes share after a fork.
//
// The child of a fork has only the thread that made the call, so the Go runtime cannot run in
// it: other threads may have held its locks. As in package syscall between fork and exec, the
// child blocks all signals, and calls only functions that neither allocate, grow the stack nor
// enter the race detector. They are marked nosplit and norace, and make raw system calls.
package fork

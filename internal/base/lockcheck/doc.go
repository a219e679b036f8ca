// Package lockcheck provides the database's mutexes. Normally they are plain mutexes of package
// sync. With the build tag lockcheck they record which goroutine holds them, and a violation of
// either of these rules panics with the place where the lock was taken:
//
//   - A goroutine takes locks in ascending rank, each once. An inconsistent order rarely
//     deadlocks in a test, but the rank check detects it in a single goroutine.
//   - A goroutine that holds a lock makes no file or socket call and wakes no other goroutine,
//     because a stalled disk would block every waiter for that lock.
//
// Applications do not need this package. They use package sync within a process, and the locks of
// package client between processes.
//
// A lock without a rank comes last: no other lock may be taken while it is held. Allocating memory
// from the operating system is not checked; see store.Arena.
//
// To run tests with the checks, which takes a few times as long: go test -tags lockcheck ./internal/storage/store.
package lockcheck

// Outermost is the least rank, of a lock that is taken before all others.
const Outermost = 1

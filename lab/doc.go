// Package lab is the laboratory: protocols in worlds where one can watch them, and break
// them. The cores are those that run over real sockets.
//
// A Scenario is a lesson. It declares what it comes to, and every test run holds it to
// that, with hundreds of seeds:
//
//	green    all invariants hold, whatever happens within the failure model
//	blocked  nothing bad happens, but nothing good either: somebody waits for ever
//	red      something bad happens, for this world is not the one that the protocol is for
//
// The red ones are there to learn from, and beside each is the green one that cures it.
//
// # Reading the package
//
// scenario.go has the words, find.go the search for a name. mutex.go, file.go and commit.go are the
// worlds: nodes, programs, invariants. ricartagrawala.go, views.go, fences.go and twophasecommit.go
// are the lessons in them. raft.go runs the replica of a cluster. coordinator.go, tokenring.go and
// bully.go (with election.go) go from a textbook algorithm to its fault-tolerant version. sync.go,
// philosophers.go and passtheball.go run the programs of internal/lab/threads.
// rpc.go (with calls.go) has remote procedure calls.
package lab

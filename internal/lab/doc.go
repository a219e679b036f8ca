// Package lab is the laboratory: it runs distributed protocols in a deterministic simulation, where
// they can be observed and subjected to faults. The state machines are the same ones that run over
// real sockets.
//
// "weensydb lab" runs its scenarios. Programs write their own with packages sim and machine.
//
// A [Scenario] is one experiment. It declares its expected outcome, which the tests verify with many
// seeds:
//
//	green    all invariants hold in every run within the failure model
//	blocked  a liveness violation: the run ends before something required has happened
//	red      a safety violation, because the protocol's assumptions do not hold
//
// Each red scenario demonstrates a failure, and has a green counterpart that fixes it.
//
// # Reading the package
//
// scenario.go has the types, and find.go the lookup by name. mutex.go, file.go and commit.go define
// nodes, programs and invariants; ricartagrawala.go, views.go, fences.go and twophasecommit.go are
// scenarios built on them. raft.go and shards.go run the cores of a cluster. coordinator.go, tokenring.go and
// bully.go (with election.go) go from a textbook algorithm to its fault-tolerant version. sync.go,
// philosophers.go, passtheball.go and mailbox.go run the programs of internal/lab/threads. rpc.go (with
// calls.go) has remote procedure calls, clocks.go (with causality.go) has logical clocks, and
// paxos.go (with consensus.go) has Paxos. messagepassing.go has mailboxes between machines, and stubs.go
// has marshalling. records.go names the records of the nodes' logs.
//
// # Layer
//
// All that exists only for teaching or simulation belongs in this group:
//
//	models             algorithms that run only in the simulator, such as Paxos and TCP
//	raftsim, shardsim  the production cores of a cluster in the simulator
//	course, live       the text of the lessons, and the web pages that show them
//	exercise           skeletons and grading
//	stepserver         a small server in eight steps
//
// A lesson is an entry in course/chapters, which names its scenarios. The files that it quotes must be embedded by a
// source.go.
//
// The other subpackages are single lessons on threads, processes and sockets, or analyze a trace. The group may import
// everything but cli, and only cli imports it.
package lab

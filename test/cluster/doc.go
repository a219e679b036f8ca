// Package cluster tests clusters of real "weensydb serve" processes, on Linux. It has only tests.
//
// They cover what the simulations of test/simulated and internal/cluster lack: stock clients, signals,
// event loops and real sockets, real directories and a real full disk, resident memory, and the exit
// codes and messages of the command. Any other test of a cluster belongs in virtual time.
//
// The tests need the build tag integration.
package cluster

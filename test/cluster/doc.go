// Package cluster tests clusters of real "weensydb serve" processes. It has only tests, and those
// that start processes need Linux.
//
// TestFaults, TestSilentPartitions and TestFullDisks inject faults while three workloads run:
//
//	items    requests, transactions and prepared transactions, checked with package linear
//	locks    grants and fenced writes, checked against the model in lock_model_test.go
//	mail     tasks, which take effect exactly once, and letters, which arrive at most once
//
// TestShardsUnderFaults grows and shrinks a cluster under items, bank transfers, a watcher and backups.
//
// A request that gets "not leader" or "no leader" is left out of its history, so the check fails
// if it was executed. One that gets "outcome unknown" must not be ordered after a request that began
// later. A request without any line may take effect at any later time, or never.
// At the end all data is read again, and the nodes' directories are compared.
//
//	go test ./test/cluster -faults 500 -parallel 4 -timeout 30m -v
//
// injects at least 500 faults instead of one of each kind, and prints their counts.
package cluster

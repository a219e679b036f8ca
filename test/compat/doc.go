// Package compat tests that data stored by a release can still be read: data
// directories of single nodes and cluster members, backups, exports, peer logs,
// transaction manager logs, and the results of calls with request IDs.
//
// The fixtures are in testdata/COMMIT.zip, written by testdata/generate.sh with
// the code of that commit. Never regenerate them with newer code.
// Those of "peer agree" are tested with that command, in internal/cli/peer.
package compat

// Package compat tests that data stored by a release can still be read: data
// directories of single nodes and cluster members, backups, exports, peer logs,
// transaction manager logs, auth files, cluster keys, shared memory, and the results
// of calls with request IDs. In CI it also runs a cluster of released and new nodes.
//
// The fixtures are in testdata/COMMIT.zip, written by testdata/generate.sh with
// the code of that commit. Never regenerate them with newer code.
// testdata/cache1.zip is a saved cache, written by TestSavedCache.
// Those of "peer agree" are tested with that command, in internal/cli/peer.
package compat

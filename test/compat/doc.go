// Package compat tests that data stored by a release can still be read: data
// directories of single nodes, cluster members and shards, backups, exports, saved
// caches, peer logs, transaction manager logs, auth files, cluster keys, shared memory,
// and the results of calls with request IDs. In CI it also upgrades running clusters
// of 0.7.0 and rolls them back, and upgrades stopped clusters of the older releases.
//
// The fixtures are in testdata/COMMIT.zip, written by testdata/generate.sh with
// the code of that commit. Never regenerate them with newer code.
// Those of "peer agree" are tested with that command, in test/cli, and the bundles in internal/cli/setup.
//
// The tests need the build tag integration.
package compat

// Package compat tests that data stored by a release can still be read: data
// directories of single nodes, cluster members and shards, backups, archives, exports, saved
// caches, peer logs, transaction manager logs, auth files, cluster keys, shared memory,
// and the results of stamped writes and of calls with request IDs.
//
// The fixtures are in testdata/COMMIT.zip, written by testdata/generate.sh with
// the code of that commit. Never regenerate them with newer code.
// Those of "peer agree" are tested with that command, in test/cli, and the bundles in internal/cli/setup.
//
// TestUpgrade/short builds the last release, and upgrades a running cluster of it node by node. All other
// tests that build a release run only with TEST_FULL=1. They also roll clusters back, upgrade running clusters
// of 0.7.0, and upgrade stopped clusters of the older releases.
//
// The tests need the build tag integration.
package compat

// Package replay restores a database from an archive or a data directory, and verifies archives.
package replay

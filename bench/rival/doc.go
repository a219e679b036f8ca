//go:build linux

// Package rival starts the servers that are compared: WeensyDB, memcached, Pogocache,
// Valkey, Redis or any other. It measures them in turns, and describes the machine.
package rival

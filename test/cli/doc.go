// Package cli tests the weensydb program from outside: startup, signals, terminals and
// invalid input.
package cli

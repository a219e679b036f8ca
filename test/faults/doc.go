// Package faults tests the server process against full disks, power cuts, failing system
// calls and floods of connections. The tests run on Linux only.
//
// The tests need the build tag integration.
package faults

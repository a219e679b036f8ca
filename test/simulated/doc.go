// Package simulated runs whole cluster nodes in virtual time, on a simulated network and simulated
// disks. It has only tests.
package simulated

// Package base is the bottom layer: wrappers of system calls in sys, and small helpers that know nothing of the
// database's behavior, such as errors, buffers, quantities, hash slots and text that is safe to print.
//
// Code belongs here if several groups need it and it needs none of them. The group imports no other.
package base

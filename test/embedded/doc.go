// Package embedded tests the public API of package weensydb as a program uses it.
package embedded

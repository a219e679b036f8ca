// Package watch delivers committed changes to watchers, in the order of their positions.
package watch

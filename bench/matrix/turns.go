//go:build linux

package main

import (
	"context"

	"weensydb/bench/rival"
	"weensydb/load"
)

// A turn is a server and the load that it gets.
type turn struct {
	on     *rival.Server
	target load.Target
	load   load.Config
}

// takeTurns measures each server in turn, round by round.
func takeTurns(ctx context.Context, turns []turn, p load.Plan) ([][]load.Result, error) {
	all := make([]rival.Turn, len(turns))
	for i, t := range turns {
		all[i] = t.on.Load(t.target, t.load, p)
	}
	return rival.TakeTurns(ctx, all, p.Rounds)
}

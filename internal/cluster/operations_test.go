package cluster

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
)

func TestOnlyRepeatableOperationsAreRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, place := range []admin.Place{admin.AtOwnLeader, admin.AtCoordinator} {
			for repeatable, want := range map[bool]int{false: 1, true: 3} {
				op := admin.Operation[admin.None, admin.None]{Row: &admin.Row{Place: place, Repeatable: repeatable}}
				leader := &Node{config: Config{ElectionTimeout: time.Second}, identity: group.Identity{Node: 1}}
				leader.view.status.Leader = 1
				leader.table.leader.Store(new(shardLeader))
				adm := administrator{Node: leader, handlers: admin.Handlers{}}
				runs := 0
				op.Handle(adm.handlers, func(context.Context, admin.None) (admin.None, error) {
					runs++
					if runs < 3 {
						return admin.None{}, admin.Temporary(errors.New("the leader has changed"))
					}
					return admin.None{}, nil
				})
				_, err := adm.run(t.Context(), op.NewCall(admin.None{}))
				if runs != want || (err == nil) != repeatable {
					t.Errorf("%+v ran %d times, and ended with %v", op.Row, runs, err)
				}
			}
		}
	})
}

package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/gateway"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/testutil"
)

// A leadingNode is the view, the table and the directory of a node that leads.
type leadingNode struct {
	groupView
	localTable
	*gateway.Gateway
}

func (leadingNode) current() (replica.Status, bool) { return replica.Status{Leader: 1}, true }
func (leadingNode) currentLeader() *shardLeader     { return new(shardLeader) }
func (leadingNode) Offer(*shard.Catalog)            {}

func TestOnlyRepeatableOperationsAreRepeated(t *testing.T) {
	testutil.Bubble(t, func(t *testing.T) {
		for _, place := range []admin.Place{admin.AtOwnLeader, admin.AtCoordinator} {
			for repeatable, want := range map[bool]int{false: 1, true: 3} {
				op := admin.Operation[admin.None, admin.None]{Row: &admin.Row{Place: place, Repeatable: repeatable}}
				adm := administrator{
					config: &Config{ElectionTimeout: time.Second}, identity: group.Identity{Node: 1},
					view: leadingNode{}, table: leadingNode{}, gateway: leadingNode{}, handlers: admin.Handlers{},
				}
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

package backend

import "testing"

// A missing function would panic only in a cluster.
func TestEveryKindHasTheFunctionsOfItsScope(t *testing.T) {
	for kind, row := range kinds {
		merges := row.Scope == LiveShards || row.Scope == AllLogs
		if (row.Merge != nil) != merges || (row.Next != nil) != (row.Scope == ShardsInTurn || row.Scope == KeyOwners) {
			t.Errorf("kind %d has the row %+v", kind, row)
		}
	}
}

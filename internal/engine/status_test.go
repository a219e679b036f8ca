package engine

import (
	"testing"

	"weensydb/store"
)

func TestOnlyOKIsASuccess(t *testing.T) {
	for i := range 256 {
		if status := store.Status(i); (errorOf(status) == nil) != (status == store.OK) {
			t.Errorf("status %d: %v", i, errorOf(status))
		}
	}
}

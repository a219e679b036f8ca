package client

import (
	"errors"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// TestErrorsMatchTheEmbeddedAPI checks that an error line decodes to the error of its status.
func TestErrorsMatchTheEmbeddedAPI(t *testing.T) {
	for _, req := range []store.Request{{Op: store.Set}, {Op: store.Commit}, backend.Coordinate(lock.Request{})} {
		for status := range store.Reused { // the client never reuses a request ID
			s := backend.StatusOf(&req, status)
			if strings.Contains(s.Reply, "_ERROR ") && s.Stage != backend.Unknown && !errors.Is(refusal(s.Reply), s.Err) {
				t.Errorf("%q is %v here, and %v in the embedded API", s.Reply, refusal(s.Reply), s.Err)
			}
		}
	}
}

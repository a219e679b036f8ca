package route

import (
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/testutil/slowscan"
)

func TestScansForFollowersPause(t *testing.T) {
	var buckets, pages slowscan.Backend
	var pacer backend.Pacer
	buckets.WantPauses(t, func() { listItems(&buckets, &backend.Query{Kind: backend.Scan}, &pacer) })
	pages.WantPauses(t, func() { listItems(&pages, &backend.Query{Kind: backend.Page}, &pacer) })
}

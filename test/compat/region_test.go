//go:build integration

package compat

import (
	"testing"

	"weensydb/dsm"
)

func TestRegion(t *testing.T) { sinceVersion2(t, checkRegion) }

func checkRegion(t *testing.T, release string) {
	db := open(t, extract(t, release, "dsm"))
	r, err := dsm.Attach(t.Context(), db, "region", dsm.ReadWrite)
	must(t, err)
	defer r.Detach()
	const at = 17*dsm.PageSize - 6
	_, err = r.WriteAt([]byte("S"), at)
	must(t, err)
	got := make([]byte, 15)
	_, err = r.ReadAt(got, at-1)
	must(t, err)
	if r.Size() != 400000 || string(got) != "\x00Shared memory\x00" {
		t.Errorf("%d bytes, with %q", r.Size(), got)
	}
}

package storage

import (
	"testing"

	"weensydb/sim"
)

func TestInitEmpty(t *testing.T) {
	o := Options{Dir: t.TempDir() + "/a", Memory: 16 << 20}
	if _, err := Open(o); err != ErrEmpty {
		t.Fatal(err)
	}
	_, err := Init(o, "a:1")
	must(t, err)
	s, err := Open(o)
	must(t, err)
	t.Log(s.Newest())
	must(t, s.Close())
	r, err := Recover(o, "")
	must(t, err)
	t.Log(r)
	_ = sim.NewDisk
}

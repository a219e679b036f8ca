package freeport

import "testing"

func TestReserve(t *testing.T) {
	var addrs [2]string
	for i := range addrs {
		addr, release, err := Reserve()
		if err != nil {
			t.Fatal(err)
		}
		defer release()
		addrs[i] = addr
	}
	if addrs[0] == addrs[1] || !isFree(addrs[0]) || !isFree(addrs[1]) {
		t.Errorf("got %q, want two free addresses", addrs)
	}
}

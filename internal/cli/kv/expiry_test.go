package kv

import (
	"testing"
	"time"
)

func TestTinyTTLExpires(t *testing.T) {
	var ttl timeToLive
	if err := ttl.parse("0.1ns"); err != nil || ttl <= 0 || time.Duration(ttl) > time.Second {
		t.Errorf("%v, %v", ttl, err)
	}
}

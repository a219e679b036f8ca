package quotafile

import (
	"testing"

	"weensydb/internal/storage/quota"
)

func TestDigestIgnoresOrder(t *testing.T) {
	a, b := quota.Quota{Prefix: "a:", Size: 1}, quota.Quota{Prefix: "b:", Size: 2}
	reversed := []quota.Quota{b, a}
	if Digest(reversed) != Digest([]quota.Quota{a, b}) {
		t.Error("the digest depends on the order")
	}
	if reversed[0] != b {
		t.Error("Digest has sorted its argument")
	}
}

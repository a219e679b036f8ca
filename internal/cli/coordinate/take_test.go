package coordinate

import (
	"math"
	"strings"
	"testing"
	"time"
)

func TestBackoffDoublesUpToItsLimit(t *testing.T) {
	for _, c := range []struct {
		first    time.Duration
		delivery int
		want     time.Duration
	}{
		{time.Second, 1, time.Second},
		{time.Second, 2, 2 * time.Second},
		{time.Second, 5, 16 * time.Second},
		{time.Second, 13, time.Hour},
		{time.Nanosecond, math.MaxInt, time.Hour},
		{math.MaxInt64, 3, math.MaxInt64},
	} {
		if got := backoff(c.first, c.delivery); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestDefaultLabelIsValid(t *testing.T) {
	got := defaultLabel(strings.Repeat("x", 250) + "a b\xff\n:7")
	if len(got) != 200 || !strings.HasSuffix(got, "xa_b__:7") {
		t.Errorf("got %q", got)
	}
}

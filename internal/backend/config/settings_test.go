package config

import (
	"testing"
	"time"
)

// Docker kills a process 10 s after SIGTERM. The server's TestDrainEnds shows that the timeout is enforced.
func TestDrainLeavesTimeToSaveTheCache(t *testing.T) {
	for _, c := range []struct {
		settings Settings
		want     time.Duration
	}{
		{Settings{Cache: true}, 10 * time.Second},
		{Settings{Cache: true, CacheFile: "saved"}, 2 * time.Second},
		{Settings{Cache: true, CacheFile: "saved", DrainTimeout: time.Minute}, 12 * time.Second},
	} {
		if got := c.settings.ConnectionDrain(); got != c.want {
			t.Errorf("connections get %v, want %v", got, c.want)
		}
	}
}

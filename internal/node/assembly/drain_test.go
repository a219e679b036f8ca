package assembly

import (
	"testing"
	"time"
)

// Docker kills a process 10 s after SIGTERM. The server's TestDrainEnds shows that the timeout is enforced.
func TestDrainLeavesTimeToSaveTheCache(t *testing.T) {
	for _, c := range []struct {
		config Config
		want   time.Duration
	}{
		{Config{Cache: true}, 10 * time.Second},
		{Config{Cache: true, CacheFile: t.TempDir() + "/saved"}, 2 * time.Second},
		{Config{Cache: true, CacheFile: t.TempDir() + "/saved", DrainTimeout: time.Minute}, 12 * time.Second},
	} {
		db, err := Open(c.config, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := db.Close(); err != nil || db.drainTimeout != c.want {
			t.Errorf("connections get %v, want %v (error: %v)", db.drainTimeout, c.want, err)
		}
	}
}

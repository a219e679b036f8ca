package archiver

import (
	"testing"

	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil"
)

// A recovered cluster begins after a gap in the positions, as does one from a restored directory.
func TestRecoveredClusterGetsABaseWithoutAWrite(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(r *rig) {
		r.write(1, 10)
		r.stop()
		r.node.Init()
		_, err := storage.Recover(r.node.StorageOptions(), "")
		testutil.Must(r.t, err)
		r.node.Start()
		r.cluster.Leader()
		if failures := r.startWithBase(nil).logged("cannot take a base"); failures != 0 {
			r.t.Errorf("%d bases have failed", failures)
		}
	})
}

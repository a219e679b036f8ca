package setup

import "testing"

func TestRunsExcludeEachOther(t *testing.T) {
	h, s := newHost(t, "db1"), generated(t, single)
	for _, dir := range []string{s.dir, h.path(configDir)} {
		unlock, err := lockDir(dir)
		must(t, err)
		defer unlock()
	}
	_, err := s.try(single, false)
	wantError(t, err, "another 'weensydb setup' is using")
	_, err = install(h.machine, s.bundle("db1"), consent{})
	wantError(t, err, "another 'weensydb setup' is using")
}

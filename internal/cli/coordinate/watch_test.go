package coordinate

import (
	"strings"
	"testing"
)

func TestCompactedAdvisesListOnlyWithoutIt(t *testing.T) {
	for _, list := range []bool{false, true} {
		message := (&WatchCommand{List: list}).compacted(6).Error()
		if strings.Contains(message, "use --list") == list || !strings.Contains(message, "--short-touches") {
			t.Errorf("with --list %t: %s", list, message)
		}
	}
}

package coordinate

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"weensydb/client"
)

func TestCompactedAdvisesListOnlyWithoutIt(t *testing.T) {
	for _, list := range []bool{false, true} {
		message := (&WatchCommand{List: list}).compacted(6).Error()
		if strings.Contains(message, "use --list") == list {
			t.Errorf("with --list %t: %s", list, message)
		}
	}
}

func TestExpiryAfter9999IsEncoded(t *testing.T) {
	change := client.Change{Kind: client.Stored, Item: client.Item{Key: "k", Expiry: time.UnixMilli(1<<48 - 1)}}
	line, err := json.Marshal(newChangeEntry(change))
	if err != nil || !strings.Contains(string(line), "9999-12-31T23:59:59Z") {
		t.Errorf("got %s, %v", line, err)
	}
}

package archive

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"weensydb/internal/testutil"
)

func TestTimesAsPeopleTypeThem(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	testutil.Must(t, err)
	now := time.Date(2030, 1, 2, 15, 0, 0, 0, berlin)
	for want, texts := range map[string][]string{
		"2030-01-02T13:07:00Z": {
			"2030-01-02T13:07:00Z", "2030-01-02t13:07z", "2030-01-02T14:07:00+01:00", "2030-01-02 14:07", " 2030-01-02  14:07:00 ",
			"2030-01-02 13:07 UTC", "2030-01-02 08:07 -0500", "2030-01-02 15:07+02", "14:07", "13:07 utc", "53m ago", "53 minutes ago",
		},
		"2030-01-02T13:07:00.25Z": {"2030-01-02T14:07:00.250+01:00", "2030-01-02 14:07:00,25"},
		"2030-01-01T15:00:00Z":    {"16:00", "23 hours ago", "23H AGO"},
		"2030-01-01T23:00:00Z":    {"2030-01-02", "0:00"},
		"2030-01-02T14:00:00Z":    {"now", "0s ago"},
		"2029-12-25T13:59:30Z":    {"1 week 1 day 30 secs ago", "8d30s ago"},
		"2030-07-01T10:00:00Z":    {"2030-07-01 12:00"},
		"2030-10-27T01:30:00Z":    {"2030-10-27 02:30 +01:00"},
		"occurs twice":            {"2030-10-27 02:30"},
		"skips this time":         {"2030-03-31 02:30"},
		"give the zone":           {"2030-01-02 14:07 CST", "2:07 pm", "14:07 +99:99", "14:00-14:07", "14:07-30", "2030-01-02 -14:07", "2030-01-02+09:07"},
		"a time or a zone":        {"2030-01-02-14:07", "2030-01-02-09:00", "2030-01-02-0900", "2030-01-02-09"},
		"2030-01-02T05:00:00Z":    {"2030-01-02 -05:00", "2030-01-02T00:00-05:00", "2030-01-02 10:45+05:45"},
		"does not exist":          {"2030-02-30", "2030-01-02 25:00"},
		"write a time": {
			"", "ago", "10m", "10 ago", "-5m ago", "1 month ago", "yesterday", "UTC", "02.01.2030",
			"1893589620", "0001-01-01", "99999999999w ago", "2030-01-02T", "2030-01-02T-09:00", "1 30 minutes ago", "1. 5h ago",
		},
	} {
		for _, text := range texts {
			got, err := understand(text, now)
			if err != nil && !strings.Contains(err.Error(), want) || err == nil && got.UTC().Format(time.RFC3339Nano) != want {
				t.Errorf("%q is %v, %v; want %s", text, got, err, want)
			}
		}
	}
}

package archive

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/base/quantity"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
)

// parseTime returns the time of a flag in Unix milliseconds, and tells the user how it was understood.
func parseTime(s *session.Session, flag, text string) (int64, error) {
	t, err := understand(text, time.Now())
	if err != nil {
		return 0, exit.Misused("%s %q: %w", flag, text, err)
	}
	zone, _ := t.Local().Zone()
	fmt.Fprintf(s.Stderr, "%s is %s (zone %s)\n", flag, archive.TimeText(t.UnixMilli()), zone)
	return t.UnixMilli(), nil
}

var errTime = errors.New("write a time such as 2030-01-02T14:07:00Z, '2030-01-02 14:07', 14:07 or '10m ago'")

// understand parses a time. One without a zone is in the zone of now, and one without a date is the latest
// that is not after now.
func understand(text string, now time.Time) (time.Time, error) {
	text = strings.Join(strings.Fields(text), " ")
	if strings.EqualFold(text, "now") {
		return now, nil
	}
	if amount, ok := strings.CutSuffix(strings.ToLower(text), " ago"); ok {
		d, err := quantity.Duration(unitWords().ReplaceAllString(strings.ReplaceAll(amount, " ", ""), "$1$2$3$4$5"))
		if err != nil || d < 0 || splitNumber().MatchString(amount) {
			return time.Time{}, errTime
		}
		return now.Add(-d), nil
	}
	parts := timePattern().FindStringSubmatch(strings.ToUpper(text))
	if parts == nil || parts[1]+parts[3] == "" {
		return time.Time{}, errTime
	}
	date, separator, clock, space, zoneText := parts[1], parts[2], parts[3], parts[4], parts[5]
	if clock == "" && separator == "T" {
		return time.Time{}, errTime
	}
	if clock == "" && separator+space == "" && strings.HasPrefix(zoneText, "-") {
		return time.Time{}, errors.New("what follows the date could be a time or a zone: write a time such as '2030-01-02 14:07'")
	}
	zone, err := parseZone(zoneText, now.Location())
	switch {
	case err != nil:
		return time.Time{}, err
	case date != "":
		return atWallClock(date, clock, zone)
	}
	today := now.In(zone)
	t, err := atWallClock(today.Format(time.DateOnly), clock, zone)
	if err == nil && t.After(now) {
		return atWallClock(today.AddDate(0, 0, -1).Format(time.DateOnly), clock, zone)
	}
	return t, err
}

var (
	unitWords   = lazyregexp.New(`(s)ec(?:ond)?s?|(m)in(?:ute)?s?|(h)(?:ou)?rs?|(d)ays?|(w)eeks?`)
	splitNumber = lazyregexp.New(`[\d.] [\d.]`)
	timePattern = lazyregexp.New(`^(\d{4}-\d\d-\d\d)?([T ]?)(\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?)?( ?)([A-Z]+|[+-][\d:]+)?$`)
)

func parseZone(text string, local *time.Location) (*time.Location, error) {
	switch text {
	case "":
		return local, nil
	case "Z", "UTC", "GMT":
		return time.UTC, nil
	}
	for _, layout := range []string{"-07:00", "-0700", "-07"} {
		t, err := time.Parse(layout, text)
		if _, offset := t.Zone(); err == nil && isRealOffset(time.Duration(offset)*time.Second) {
			return time.FixedZone("", offset), nil
		}
	}
	return nil, errors.New("give the zone as UTC or as an offset, such as +01:00, and the hour from 0 to 23")
}

// isRealOffset reports whether a zone can have an offset. Any other is a misplaced time, as in 14:00-14:07.
func isRealOffset(offset time.Duration) bool {
	return offset >= -12*time.Hour && offset <= 14*time.Hour && offset%(15*time.Minute) == 0
}

// atWallClock fails if a change of daylight saving time skips or repeats the time.
func atWallClock(date, clock string, zone *time.Location) (time.Time, error) {
	switch strings.Count(clock, ":") {
	case 0:
		clock = "0:00:00"
	case 1:
		clock += ":00"
	}
	wall, err := time.Parse(time.DateTime, date+" "+clock)
	if err != nil {
		return time.Time{}, errors.New("this date or time of day does not exist")
	}
	if wall.Year() < 1970 {
		return time.Time{}, errTime
	}
	var found time.Time
	for _, near := range []time.Time{wall.AddDate(0, 0, -1), wall.AddDate(0, 0, 1)} {
		_, offset := near.In(zone).Zone()
		t := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		if _, actual := t.Zone(); actual != offset {
			continue
		}
		if !found.IsZero() && !found.Equal(t) {
			return time.Time{}, fmt.Errorf("this time occurs twice: write %s or %s", found.Format(time.RFC3339), t.Format(time.RFC3339))
		}
		found = t
	}
	if found.IsZero() {
		return time.Time{}, errors.New("a change to daylight saving time skips this time: add an offset, such as +01:00")
	}
	return found, nil
}

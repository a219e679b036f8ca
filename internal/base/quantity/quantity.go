// Package quantity parses the sizes and durations that users write in flags and files.
package quantity

import (
	"errors"
	"math"
	"strings"
	"time"

	"github.com/docker/go-units"

	"weensydb/internal/base/lazyregexp"
)

var (
	errSize     = errors.New("must be a size such as 512MiB or 4G")
	errDuration = errors.New("must be a duration such as 30s, 5m, 1h30m or 1d")
)

// Size parses a number of bytes. 512M, 512MB, 512Mi and 512MiB all mean 512<<20.
func Size(text string) (int64, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	if strings.HasSuffix(text, "i") {
		text += "b"
	}
	n, err := units.RAMInBytes(text)
	if err != nil || n < 0 || n > 1<<60 { // an overflow yields either extreme of int64
		return 0, errSize
	}
	return n, nil
}

var longUnits = lazyregexp.New(`^([-+]?)(?:([\d.]+)w)?(?:([\d.]+)d)?([\d.].*)?$`)

// Duration is time.ParseDuration with leading weeks and days, as in 1w or 1d12h. A
// day is 24 hours.
func Duration(text string) (time.Duration, error) {
	m := longUnits().FindStringSubmatch(strings.TrimSpace(text))
	if m == nil || m[0] == m[1] {
		return 0, errDuration
	}
	var sum time.Duration
	for _, part := range []struct {
		text, unit string
		factor     time.Duration
	}{{m[2], "h", 7 * 24}, {m[3], "h", 24}, {m[4], "", 1}} {
		if part.text == "" {
			continue
		}
		d, err := time.ParseDuration(part.text + part.unit)
		if err != nil || d > (math.MaxInt64-sum)/part.factor {
			return 0, errDuration
		}
		sum += d * part.factor
	}
	if m[1] == "-" {
		sum = -sum
	}
	return sum, nil
}

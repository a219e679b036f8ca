package progress

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/docker/go-units"
)

func isKnown(done, total int64) bool { return total > 0 && done <= total }

// describe returns a text such as "importing: 50MiB of 200MiB, 5MiB/s, 30s left". The rate is the average so far.
func (p *Progress) describe(done, total int64) string {
	rate := float64(done) / time.Since(p.began).Seconds()
	var parts []string
	if !p.Items || p.Unit != "" {
		parts = append(parts, p.amount(done, total), p.number(rate)+"/s")
	}
	if isKnown(done, total) && done > 0 {
		seconds := min(math.Ceil(float64(total-done)/rate), math.MaxInt32) // more could overflow
		left := time.Duration(seconds) * time.Second
		parts = append(parts, left.String()+" left")
	}
	if len(parts) == 0 {
		return p.Doing
	}
	return p.Doing + ": " + strings.Join(parts, ", ")
}

func (p *Progress) amount(done, total int64) string {
	text := p.number(float64(done))
	if isKnown(done, total) && !p.Bars { // a bar has a percentage, and no room for the total
		text += " of " + p.number(float64(total))
	}
	if p.Items {
		text += " " + p.Unit
	}
	return text
}

func (p *Progress) number(n float64) string {
	if p.Items {
		return strconv.FormatFloat(n, 'f', 0, 64)
	}
	return units.BytesSize(n)
}

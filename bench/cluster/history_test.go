//go:build linux

package main

import (
	"strings"
	"testing"
	"time"
)

const tenth = 100 * time.Millisecond

// historyOf returns a history with a request every tenth of a second, at the time of the last. A request is
// answered in time (.), served late (l), failed (x) or in progress (?).
func historyOf(requests string) (h history) {
	for i, mark := range requests {
		h.now = time.Duration(i) * tenth
		latency := map[rune]time.Duration{'.': time.Millisecond, 'l': 2 * time.Second, 'x': time.Millisecond}[mark]
		o := outcome{due: h.now, served: mark == '.' || mark == 'l'}
		if mark != '?' {
			o.end = o.due + latency
		}
		h.outcomes = append(h.outcomes, o)
	}
	return h
}

func TestSteadyAfter(t *testing.T) {
	const since, window, limit = time.Second, 2 * time.Second, 3 * time.Second
	const unknown = "unknown"
	n := strings.Repeat
	for name, test := range map[string]struct{ requests, want string }{
		"no requests yet":                 {"", unknown},
		"no interruption":                 {n(".", 21), "0.0"},
		"an incomplete window":            {n(".", 20), unknown},
		"an outage":                       {n("x", 15) + n(".", 21), "1.5"},
		"late replies":                    {n("l", 15) + n(".", 21), "1.5"},
		"no replies":                      {n("?", 15) + n(".", 21), "1.5"},
		"an outage that begins late":      {n(".", 5) + n("x", 10) + n(".", 21), "1.5"},
		"a lone success in an outage":     {"xx.xxxxx" + n(".", 21), "0.8"},
		"a tenth fails":                   {n(".........x", 3), "0.0"},
		"a fifth fails":                   {n("....x", 11), "not within 3"},
		"a request can still be in time":  {n(".", 15) + "?" + n(".", 8), unknown},
		"a recovery at the limit":         {n("x", 30) + n(".", 21), "3.0"},
		"an unconfirmed one at the limit": {n("x", 30) + n(".", 10), unknown},
		"a recovery after the limit":      {n("x", 31) + n(".", 21), "not within 3"},
		"an outage before the limit":      {n("x", 25), unknown},
		"an outage past the limit":        {n("x", 32), "not within 3"},
	} {
		v := historyOf(n(".", 10)+test.requests).steadyAfter(since, window, limit)
		got := unknown
		if v.known {
			got = v.show(limit)
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestGoodputCountsRepliesInTheInterval(t *testing.T) {
	h := historyOf("l...................." + "..xx??ll." + "....")
	if got := h.goodput(2*time.Second, 3*time.Second); got != 5 {
		t.Errorf("got %v per second, want 5", got)
	}
}

func TestSummarize(t *testing.T) {
	for requests, want := range map[string]string{".lx": "2 of 3, within 2.0 s", "xx": "0 of 2"} {
		if got := summarize(historyOf(requests).outcomes); got != want {
			t.Errorf("%s: got %q, want %q", requests, got, want)
		}
	}
}

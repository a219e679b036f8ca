//go:build linux

package main

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/clients/load"
)

func TestScheduleIsPoisson(t *testing.T) {
	s := schedule{rate: 10_000, writes: 0.1, length: 2 * time.Second, margin: time.Second}
	all := s.arrivals(1)
	if !slices.Equal(all, s.arrivals(1)) || slices.Equal(all, s.arrivals(2)) {
		t.Error("the seed does not determine the arrivals")
	}
	var counted, writes, shortGaps float64
	for i, a := range all[1:] {
		if a.counted != (a.at >= time.Second && a.at < 3*time.Second) {
			t.Fatalf("%+v", a)
		}
		counted += float64(count(a.counted))
		writes += float64(count(a.write))
		shortGaps += float64(count(a.at-all[i].at < 100*time.Microsecond))
	}
	for name, values := range map[string][2]float64{
		"arrivals":            {float64(len(all)), 40_000},
		"counted arrivals":    {counted, 20_000},
		"writes":              {writes, 4000},
		"gaps below the mean": {shortGaps, 40_000 * (1 - 1/math.E)},
	} {
		if got, want := values[0], values[1]; math.Abs(got/want-1) > 0.05 {
			t.Errorf("%s: got %v, want about %.0f", name, got, want)
		}
	}
}

// A stallingConnection takes stall for a set, and fails every get.
type stallingConnection struct{ connection }

const stall = 10 * time.Millisecond

func (stallingConnection) set(context.Context, string, []byte) error {
	time.Sleep(stall)
	return nil
}

func (stallingConnection) get(context.Context, string) ([]byte, error) { return nil, errMissing }

func stallingPool() *pool {
	c := &caller{conn: stallingConnection{}, data: dataSet{1, tagSize}, random: rand.NewChaCha8([32]byte{})}
	c.buffers[0] = make([]byte, tagSize)
	return &pool{callers: []*caller{c}}
}

func TestLatencyIncludesTheWaitForACaller(t *testing.T) {
	const at = 3 * stall
	arrivals := []arrival{{at: at, write: true}, {at: at, write: true, counted: true}}
	began := time.Now()
	r, err := stallingPool().follow(t.Context(), arrivals)
	latest := time.Since(began) - at
	if err != nil || r.writes.Operations != 1 || r.reads.Operations != 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	if got := p50(r.writes); got < milliseconds(2*stall) || got > milliseconds(latest) {
		t.Errorf("the latency is %v ms, want from %v to %v", got, 2*stall, latest)
	}
	if got := p50(r.lag); got < milliseconds(stall) {
		t.Errorf("the lag is %v ms, want at least %v", got, stall)
	}
}

func TestFailureOutsideTheMeasurementFailsTheRound(t *testing.T) {
	if _, err := stallingPool().follow(t.Context(), []arrival{{}}); !errors.Is(err, errMissing) {
		t.Errorf("got %v, want %v", err, errMissing)
	}
}

func TestLatencyTable(t *testing.T) {
	measured := func(name string, scales ...float64) *site {
		s := &site{system: &etcdCluster{group: group{name: name}}, responses: map[string][]response{}}
		for _, scale := range scales {
			s.responses[light] = append(s.responses[light], response{
				writes: load.Result{Latency: load.Latency{P50: 1000 * scale, P99: 2000 * scale}},
				reads:  load.Result{Latency: load.Latency{P50: 3000 * scale, P99: 4000 * scale}},
			})
		}
		return s
	}
	var out strings.Builder
	b := &benchmark{out: &out, measuredRTT: 4 * time.Millisecond}
	b.printLatency([]*place{{
		sites: []*site{measured("first", 9, 2, 1), measured("last", 4, 5, 3)},
		loads: map[string]schedule{light: {rate: 500, writes: 0.3}},
	}})
	const want = "| 500/s, 30% writes | leader | first | 2.00 (0.50) | 4.00 (1.00) | 6.00 (1.50) | 8.00 (2.00) | 0.50, 0.50, 0.50, 0.50 |"
	if !strings.Contains(out.String(), want) {
		t.Errorf("no %s in\n%s", want, &out)
	}
}

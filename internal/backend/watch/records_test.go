package watch

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTailRestsOnlyIfItIsUpToDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const end = 20
		log := new(memoryLog)
		for previous := range uint64(end) {
			log.records = append(log.records, Record{previous + 1, previous, make([]byte, restBytes)})
		}
		reader := &tail{reader: log.ReadFrom(1)}
		for i, c := range []struct {
			through uint64
			rests   time.Duration
		}{{3, 0}, {6, 2}, {end, 4}, {end, 0}} { // a page holds four records
			began := time.Now()
			_, err := reader.read(c.through, end, 5*restBytes)
			if took := time.Since(began); err != nil || took != c.rests*restTime {
				t.Errorf("page %d took %v, want %d rests: %v", i, took, c.rests, err)
			}
		}
	})
}

package weensydb_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"testing"
	"testing/synctest"
	"time"

	"weensydb"
)

// untilTwo returns the time until the next 02:00 UTC.
func untilTwo() time.Duration {
	const day, two = 24 * time.Hour, 2 * time.Hour
	return time.Until(time.Now().Add(-two).Truncate(day).Add(day + two))
}

// startDaily sends the first message. Every process may call it at its start, because the key admits only one.
func startDaily(ctx context.Context, db *weensydb.DB) error {
	err := db.Update(ctx, nil, func(tx *weensydb.Tx) error {
		if err := tx.Add("reports", []byte("0")); err != nil {
			return err
		}
		return tx.Send("daily", nil)
	})
	if errors.Is(err, weensydb.ErrExists) {
		return nil
	}
	return err
}

// runDaily waits for the job, and returns the number of the next one. The result, the acknowledgement and the next
// message are one commit, so a crash neither ends the series nor doubles it.
func runDaily(ctx context.Context, db *weensydb.DB) (next uint64, err error) {
	job, err := db.Mailbox("daily").Take(ctx)
	if err != nil {
		return 0, err
	}
	err = db.Update(ctx, nil, func(tx *weensydb.Tx) error {
		tx.Ack(job)
		if _, err := tx.Increment("reports", 1); err != nil {
			return err
		}
		return tx.Schedule("daily", nil, untilTwo(), &next)
	})
	return next, err
}

// A job that runs once now, and then every day at 02:00 UTC. A worker calls runDaily in a loop.
func Example_dailyJob() {
	ctx := context.Background()
	db, err := weensydb.Open(weensydb.Config{InMemory: true})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()

	if err := startDaily(ctx, db); err != nil {
		log.Fatal(err)
	}
	next, err := runDaily(ctx, db)
	if err != nil {
		log.Fatal(err)
	}
	reports, _ := db.Get(ctx, "reports")
	fmt.Printf("reports: %s\n", reports.Value)
	fmt.Println("cancel the next:", db.Mailbox("daily").Cancel(ctx, next))
	// Output:
	// reports: 1
	// cancel the next: <nil>
}

func TestDailyJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, err := weensydb.Open(weensydb.Config{InMemory: true})
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		for _, want := range []string{"Jan 1 00:00", "Jan 1 02:00", "Jan 2 02:00", "Jan 3 02:00"} {
			if err := startDaily(t.Context(), db); err != nil {
				t.Fatal(err)
			}
			_, err := runDaily(t.Context(), db)
			if got := time.Now().UTC().Format("Jan 2 15:04"); got != want || err != nil {
				t.Fatalf("the job has run at %s, want %s: %v", got, want, err)
			}
		}
	})
}

// Mail is a mail sender with deduplication, retries, reminders and dead letters. "mail SERVER ID JSON" queues
// a mail, and "mail SERVER" passes the queued ones to the SMTP server on this machine.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"net/smtp"
	"os"
	"os/signal"
	"syscall"
	"time"

	"weensydb/client"
)

type mail struct {
	To, Text string
	Reminder *json.RawMessage // another mail, which follows remindAfter later
}

var firstBackoff, remindAfter = time.Minute, 24 * time.Hour

func main() {
	if len(os.Args) != 2 && len(os.Args) != 4 {
		log.Fatal("usage: mail SERVER [ID JSON]")
	}
	db, err := client.Open(client.Config{Addr: os.Args[1]})
	if err != nil {
		log.Fatal(err)
	}
	if len(os.Args) == 2 {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		context.AfterFunc(ctx, stop) // a second signal ends the process, even if the mail server hangs
		work(ctx, db, func(m mail) error {
			return smtp.SendMail("localhost:25", nil, "mail@localhost", []string{m.To}, []byte("\r\n"+m.Text))
		})
	} else if err := enqueue(context.Background(), db, "mail/"+os.Args[2], []byte(os.Args[3])); err != nil {
		log.Fatal(err)
	}
}

// enqueue queues a mail, unless it has seen key within a day. It is safe to repeat after any error.
func enqueue(ctx context.Context, db client.Database, key string, body []byte) error {
	return db.Update(ctx, []string{key}, func(tx *client.Tx) error {
		if _, err := tx.Get(key); !errors.Is(err, client.ErrNotFound) {
			return err // nil for a duplicate
		}
		return errors.Join(tx.Set(key, nil, client.TTL(24*time.Hour)), tx.Send("mail", body))
	})
}

// work delivers each mail at least once, or moves it to the mailbox "mail:dead" after five attempts.
func work(ctx context.Context, db client.Database, deliver func(mail) error) {
	box := db.Mailbox("mail")
	box.MaxAttempts = 5
	for ctx.Err() == nil {
		job, err := box.Take(ctx)
		if err != nil { // for example, the database is down or "mail:dead" is full
			log.Print(err)
			time.Sleep(100 * time.Millisecond)
			continue
		}
		var m mail
		if err = json.Unmarshal(job.Body, &m); err == nil {
			err = deliver(m)
		}
		for again := err == nil; again; again = errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
			ctx := context.WithoutCancel(ctx) // a delivered mail is acknowledged despite a signal or a long outage
			err = db.Update(ctx, nil, func(tx *client.Tx) error {
				tx.Ack(job) // atomically with the reminder, which is therefore scheduled once
				if m.Reminder == nil {
					return nil
				}
				return tx.SendAfter("mail", *m.Reminder, remindAfter)
			})
		}
		if err != nil && ctx.Err() != nil { // the worker is stopping, so the mail keeps its attempt
			log.Print(errors.Join(err, job.Yield(ctx, 0)))
		} else if err != nil && job.Attempts == box.MaxAttempts { // the next Take moves it to "mail:dead"
			log.Print(errors.Join(err, job.ReleaseAfter(ctx, 0)))
		} else if err != nil {
			backoff := firstBackoff << (job.Attempts - 1)
			log.Print(errors.Join(err, job.ReleaseAfter(ctx, backoff)))
		}
	}
}

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/url"
	"strconv"
	"time"

	"weensydb/client"
)

// A link is a short name for a URL.
type link struct {
	Number uint64 `json:"number"` // counts the links of one user, from 1
	Name   string `json:"name"`
	URL    string `json:"url"`
}

// A store keeps links under these keys:
//
//	name/NAME          the URL; only one user can add this key
//	links/USER/NUMBER  the link, as JSON
//	last/USER          the number of the user's newest link
//	site/HOST          how many links to the host were ever created
//
// USER must not contain a slash, or one user's prefix could match the keys of another.
type store struct{ db client.Database }

// newLinks is the mailbox with one job for each new link. The body of a job is the link's host.
const newLinks = "new-links"

func userPrefix(user string) string { return "links/" + user + "/" }

// linkKey pads the number, because keys are sorted by their bytes.
func linkKey(user string, number uint64) string {
	return fmt.Sprintf("%s%020d", userPrefix(user), number)
}

// create stores a link and its job, or neither. It fails with client.ErrExists if the name is taken.
func (s store) create(ctx context.Context, user, name string, target *url.URL) (link, error) {
	l := link{Name: name, URL: target.String()}
	// Naming the keys is optional, and saves a round trip. After a conflict, Update calls the function again.
	err := s.db.Update(ctx, []string{"name/" + name, "last/" + user}, func(tx *client.Tx) error {
		err := tx.Add("name/"+name, []byte(l.URL))
		if err != nil {
			return err
		}
		l.Number, err = tx.IncrementOrAdd("last/"+user, 1, 1, 0)
		if err != nil {
			return err
		}
		value, err := json.Marshal(l)
		if err != nil {
			return err
		}
		return errors.Join(tx.Set(linkKey(user, l.Number), value), tx.Send(newLinks, []byte(target.Hostname())))
	})
	return l, err
}

// resolve returns the URL of a name, or client.ErrNotFound.
func (s store) resolve(ctx context.Context, name string) (string, error) {
	item, err := s.db.Get(ctx, "name/"+name)
	return string(item.Value), err
}

// list returns up to limit of a user's links, newest first. Unless before is 0, their numbers are below it.
// The database keeps no state between pages, so a reader can resume at any time, even if that link is gone.
func (s store) list(ctx context.Context, user string, before uint64, limit int) ([]link, error) {
	r := client.Range{Prefix: userPrefix(user), Reverse: true, Limit: limit}
	if before != 0 {
		r.Before = linkKey(user, before)
	}
	links := []link{}
	for item, err := range s.db.List(ctx, r) {
		if err != nil {
			return nil, err
		}
		var l link
		if err := json.Unmarshal(item.Value, &l); err != nil {
			return nil, fmt.Errorf("decode %s: %w", item.Key, err)
		}
		links = append(links, l)
	}
	return links, nil
}

// deleteAll deletes a user's links, and frees their names. It is safe to repeat after an error.
// DeletePrefix would leave the names behind, so it deletes both keys of each link in a transaction.
func (s store) deleteAll(ctx context.Context, user string) error {
	const batch = 100 // a transaction is limited to about 1,000 keys
	for {
		links, err := s.list(ctx, user, 0, batch)
		if err != nil || len(links) == 0 {
			return err
		}
		var keys []string
		for _, l := range links {
			keys = append(keys, linkKey(user, l.Number), "name/"+l.Name)
		}
		err = s.db.Update(ctx, keys, func(tx *client.Tx) error {
			for _, l := range links {
				err := tx.Delete(linkKey(user, l.Number))
				if errors.Is(err, client.ErrNotFound) {
					continue // it was deleted after the listing, so its name may have a new owner
				}
				if err := errors.Join(err, tx.Delete("name/"+l.Name)); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
}

// work counts the new links of each site until ctx is done. Any number of workers can run at once.
func (s store) work(ctx context.Context) {
	box := s.db.Mailbox(newLinks)
	box.Lease = 10 * time.Second // an unfinished job returns to the mailbox after this time
	for ctx.Err() == nil {
		if err := s.countNext(ctx, box); err != nil && ctx.Err() == nil {
			log.Printf("count a link: %v", err)
			time.Sleep(time.Second)
		}
	}
}

// countNext waits for a job. The count and the acknowledgement commit together, so each link counts exactly once,
// however often its job is delivered.
func (s store) countNext(ctx context.Context, box *client.Mailbox) error {
	job, err := box.Take(ctx)
	if err != nil {
		return err
	}
	return s.db.Update(ctx, nil, func(tx *client.Tx) error {
		tx.Ack(job)
		_, err := tx.IncrementOrAdd("site/"+string(job.Body), 1, 1, 0)
		return err
	})
}

// count returns how many links to a host the workers have counted.
func (s store) count(ctx context.Context, host string) (uint64, error) {
	item, err := s.db.Get(ctx, "site/"+host)
	if errors.Is(err, client.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return strconv.ParseUint(string(item.Value), 10, 64)
}

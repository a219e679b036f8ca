//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"weensydb/api"
	"weensydb/client"
)

// contents are the items with the watched prefix.
type contents map[string]version

type version struct {
	value string
	cas   uint64
}

// A mirror is a watcher's copy of the watched items. It checks each event that it applies.
type mirror struct {
	mu       sync.Mutex
	items    contents
	position uint64
	counter  int // the last value seen; the watch starts before the first increment
	pair     int // the same for the transactions, or 0 before the first event
}

func (m *mirror) apply(event client.Event) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if event.Position < m.position || event.Position == m.position && len(event.Changes) > 0 {
		return fmt.Errorf("position %d follows %d", event.Position, m.position)
	}
	m.position = event.Position
	listed, _ := strconv.Atoi(m.items[leftKey].value) // 0 if it is missing
	numbers := map[string]int{}
	for _, change := range event.Changes {
		if item := change.Item; change.Kind == client.Deleted {
			delete(m.items, item.Key)
		} else {
			m.items[item.Key] = version{string(item.Value), item.CAS}
			numbers[item.Key], _ = strconv.Atoi(string(item.Value))
		}
	}
	counter, left, right := numbers[counterKey], numbers[leftKey], numbers[rightKey]
	switch {
	case left != right, len(event.Changes) > 1 && (left == 0 || len(event.Changes) != 2):
		return fmt.Errorf("an event is not one write or one transaction: %+v", event)
	case counter != 0 && counter != m.counter+1:
		return fmt.Errorf("counter %d follows %d", counter, m.counter)
	case left != 0 && m.pair != 0 && left != m.pair+1:
		return fmt.Errorf("transaction %d follows %d", left, m.pair)
	case left > listed+1: // the listing may be ahead of its position, but not behind
		return fmt.Errorf("transaction %d follows a listing with %d", left, listed)
	}
	m.counter, m.pair = max(m.counter, counter), max(m.pair, left)
	return nil
}

func (m *mirror) equals(database contents) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(database)), slices.Sorted(maps.Keys(m.items))) {
		if m.items[key] != database[key] {
			return fmt.Errorf("at position %d, %s is %v in the copy and %v in the database", m.position, key, m.items[key], database[key])
		}
	}
	return nil
}

// listOverRPC uses small pages, so that writes happen between them.
func listOverRPC(kv api.KVServiceClient) (*mirror, error) {
	m, request := &mirror{items: contents{}}, &api.ListRequest{Prefix: []byte(watched), PageSize: 5}
	for {
		page, err := retry(kv.List, request)
		if api.FailureOf(err).GetReason() == api.Reason_REASON_COMPACTED { // an unplanned election
			return listOverRPC(kv)
		} else if err != nil {
			return nil, err
		}
		for _, item := range page.Items {
			m.items[string(item.Key)] = version{string(item.Value), item.Cas}
		}
		if m.position, request.PageToken = page.Position, page.NextPageToken; request.PageToken == "" {
			return m, nil
		}
	}
}

// followRPC applies the events of one stream after another, until ctx ends.
func (m *mirror) followRPC(ctx context.Context, service api.WatchServiceClient) error {
	once := func() (ended, invalid error) {
		stream, err := service.Watch(ctx, &api.WatchRequest{Prefix: []byte(watched), After: new(m.position)})
		if err != nil {
			return err, nil
		}
		defer stream.Close()
		for stream.Receive() {
			event := client.Event{Position: stream.Msg().Position}
			for _, change := range stream.Msg().Changes {
				kind, item := client.Stored, change.Item
				if change.Kind == api.Change_KIND_DELETE {
					kind = client.Deleted
				}
				event.Changes = append(event.Changes, client.Change{Kind: kind, Item: client.Item{Key: string(item.Key), Value: item.Value, CAS: item.Cas}})
			}
			if err := m.apply(event); err != nil {
				return nil, err
			}
		}
		if stream.Err() == nil {
			return nil, errors.New("the stream has ended without an error")
		}
		return stream.Err(), nil
	}
	for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
		if ended, invalid := once(); invalid != nil || !transient(ended) {
			return errors.Join(ended, invalid)
		}
	}
	return nil
}

func listOverClient(ctx context.Context, db *client.Client) (*mirror, error) {
	position, err := db.Position(ctx)
	if err != nil {
		return nil, err
	}
	m := &mirror{items: contents{}, position: position}
	for item, err := range db.All(ctx, watched) {
		if err != nil {
			return nil, err
		}
		m.items[item.Key] = version{string(item.Value), item.CAS}
	}
	return m, nil
}

// followClient applies the events of one call of Watch, until ctx ends.
func (m *mirror) followClient(ctx context.Context, db *client.Client) error {
	for event, err := range db.Watch(ctx, watched, client.After(m.position)) {
		if err == nil {
			err = m.apply(event)
		}
		if err != nil {
			return err
		}
	}
	return errors.New("the loop has ended without an error")
}

func TestMirrorCatches(t *testing.T) {
	put := func(position uint64, value string, keys ...string) client.Event {
		event := client.Event{Position: position}
		for _, key := range keys {
			event.Changes = append(event.Changes, client.Change{Kind: client.Stored, Item: client.Item{Key: key, Value: []byte(value), CAS: 1}})
		}
		return event
	}
	one, two, three := put(1, "1", counterKey), put(2, "2", counterKey), put(3, "3", counterKey)
	first, second, third := put(4, "1", leftKey, rightKey), put(5, "2", leftKey, rightKey), put(6, "3", leftKey, rightKey)
	other := put(7, "x", "other")
	database := contents{counterKey: {"3", 1}, leftKey: {"3", 1}, rightKey: {"3", 1}, "other": {"x", 1}}
	for name, events := range map[string][]client.Event{
		"":                        {one, two, three, put(3, ""), first, second, third, other},
		"a gap":                   {one, three, first, second, third, other},
		"a duplicate":             {one, two, three, first, second, third, other, other},
		"a value twice":           {one, two, three, first, second, third, other, put(8, "3", counterKey)},
		"progress that goes back": {one, two, three, put(2, ""), first, second, third, other},
		"a gap after the listing": {one, two, three, second, third, other},
		"a lost transaction":      {one, two, three, first, third, other},
		"a split transaction":     {one, two, three, first, second, put(6, "3", leftKey), other, put(8, "3", rightKey)},
		"merged events":           {one, two, first, second, put(6, "3", leftKey, rightKey, counterKey), other},
		"a lost put":              {one, two, three, first, second, third},
		"a lost delete":           {one, two, three, first, second, third, other, put(8, "x", "deleted")},
	} {
		m, err := &mirror{items: contents{}}, error(nil)
		for _, event := range events {
			err = errors.Join(err, m.apply(event))
		}
		if err = errors.Join(err, m.equals(database)); (err == nil) != (name == "") {
			t.Errorf("%q: the result is %v", name, err)
		}
	}
}

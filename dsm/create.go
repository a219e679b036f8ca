package dsm

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weensydb/client"
	"weensydb/internal/clients/lowlevel"
)

// Create creates a region of size zero bytes, up to MaxSize. A page takes memory at the home only
// once it is written.
func Create(ctx context.Context, db DB, name string, size int) error {
	return failed("create", name, create(ctx, db, layout{name: name, id: rand.Text(), size: size}))
}

func create(ctx context.Context, db DB, l layout) error {
	if err := checkName(l.name); err != nil {
		return err
	}
	if l.size <= 0 || l.size > MaxSize {
		return fmt.Errorf("%w: size %d is not between 1 and %d", ErrInvalid, l.size, MaxSize)
	}
	if _, err := db.Position(ctx); err != nil { // a cache would store a region that nobody can attach
		return err
	}
	earlier, err := commitSteps(ctx, db.Coordinator(), []lowlevel.Step{
		{Kind: lowlevel.Put, Key: l.headerKey(), Value: []byte(l.header()), Guarded: true},
		{Kind: lowlevel.Put, Key: l.versionKey(), Value: []byte(l.id)},
	})
	if !isConflict(err) {
		return err
	}
	if earlier {
		found, _, err := readHeader(ctx, db, l.name)
		if err != nil {
			return unknownOutcome(err)
		}
		if found == l {
			return nil
		}
	}
	return errExists
}

// readHeader returns the layout of a region and the CAS token of its header.
func readHeader(ctx context.Context, db DB, name string) (layout, uint64, error) {
	key := layout{name: name}.headerKey()
	items, err := db.Coordinator().ReadAll(ctx, []string{key})
	if err != nil {
		return layout{}, 0, err
	}
	header, ok := items[key]
	if !ok {
		return layout{}, 0, errNoRegion
	}
	l, err := parseHeader(name, header.Value)
	return l, header.CAS, err
}

// Remove removes a region atomically, and then deletes its pages. Its attachments fail with
// fs.ErrNotExist. If Remove is interrupted, calling it again deletes the remaining pages.
func Remove(ctx context.Context, db DB, name string) error {
	if err := checkName(name); err != nil {
		return failed("remove", name, err)
	}
	err := removeHeader(ctx, db, name)
	if err == nil || err == errNoRegion {
		if err := deletePages(ctx, db, name); err != nil {
			return failed("remove", name, err)
		}
	}
	return failed("remove", name, err)
}

func removeHeader(ctx context.Context, db DB, name string) error {
	l, token, err := readHeader(ctx, db, name)
	if err != nil {
		return err
	}
	earlier, err := commitSteps(ctx, db.Coordinator(), []lowlevel.Step{{Kind: lowlevel.Remove, Key: l.headerKey(), Guarded: true, Seen: token}})
	switch {
	case !isConflict(err):
		return err
	case earlier:
		return nil
	}
	return errNoRegion // another caller was faster
}

// deletePages deletes the keys of the removed regions of a name.
func deletePages(ctx context.Context, db DB, name string) error {
	var steps []lowlevel.Step
	l := layout{name: name}
	for item, err := range db.All(ctx, l.prefix()) {
		if err != nil {
			return err
		}
		if item.Key != l.headerKey() {
			steps = append(steps, lowlevel.Step{Kind: lowlevel.Remove, Key: item.Key, Guarded: true, Seen: item.CAS})
		}
	}
	// The name may be in use again. A region that is not current after the listing never will be.
	switch current, _, err := readHeader(ctx, db, name); err {
	case nil:
		steps = slices.DeleteFunc(steps, func(s lowlevel.Step) bool { return strings.HasPrefix(s.Key, current.dataPrefix()) })
	case errNoRegion:
	default:
		return err
	}
	for batch := range slices.Chunk(steps, MaxUpdatePages) {
		if earlier, err := commitSteps(ctx, db.Coordinator(), batch); isConflict(err) && !earlier {
			return deletePages(ctx, db, name) // another caller has deleted some
		} else if err != nil && !errors.Is(err, client.ErrAborted) {
			return err
		}
	}
	return nil
}

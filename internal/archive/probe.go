package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"weensydb/internal/base/chans"
)

// probeDir holds the objects with which a Store is tested. They are created once and never deleted, so they do not
// accumulate in a locked bucket, and two archivers can test at the same time. The name has the form of an identity,
// because release 0.5.0 takes any other for a foreign file.
const probeDir = "0000000000000000"

const (
	probeText = "a test of the store\n"
	// probeOrder is the order of creation. It reveals a store that lists by age.
	probeOrder = "5083917264"

	// A store may take a few seconds to show a new object.
	probeAttempts = 4
	probePause    = 2 * time.Second
)

var errInvisible = fmt.Errorf("%w: it does not show an object that it has stored", ErrUnsuitable)

// probe returns ErrUnsuitable if s gives a wrong answer to a kind of request that a restore makes. If a request
// fails, it returns that error instead.
func probe(ctx context.Context, s Store) error {
	present, err := listProbes(ctx, s, "")
	if err != nil {
		return err
	}
	var names []string
	for _, digit := range probeOrder {
		name := "probe-" + string(digit)
		names = append(names, name)
		if slices.Contains(present, name) {
			continue
		}
		err := s.Create(ctx, probeDir+"/"+name, []byte(probeText))
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	slices.Sort(names)
	for attempt := 1; ; attempt++ {
		err := probeListing(ctx, s, names)
		if err == nil {
			err = probeRange(ctx, s, probeDir+"/"+names[0])
		}
		if err != errInvisible || attempt == probeAttempts {
			return err
		}
		if !chans.Sleep(ctx, probePause) {
			return ctx.Err()
		}
	}
}

func listProbes(ctx context.Context, s Store, after string) (names []string, _ error) {
	for name, err := range s.List(ctx, probeDir, after) {
		if err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	return names, nil
}

// probeListing lists all of names, which are sorted, and then their second half.
func probeListing(ctx context.Context, s Store, names []string) error {
	half := len(names) / 2
	for _, c := range []struct {
		after string
		want  []string
	}{{"", names}, {names[half-1], names[half:]}} {
		listed, err := listProbes(ctx, s, c.after)
		if err != nil {
			return err
		}
		listed = slices.DeleteFunc(listed, func(name string) bool { return !slices.Contains(names, name) })
		if len(listed) < len(c.want) {
			return errInvisible
		}
		if !slices.Equal(listed, c.want) {
			return ErrUnordered
		}
	}
	return nil
}

func probeRange(ctx context.Context, s Store, name string) error {
	const offset, length = 2, 4
	object, err := s.Open(ctx, name, offset, length)
	if errors.Is(err, fs.ErrNotExist) {
		return errInvisible
	} else if err != nil {
		return err
	}
	defer object.Close()
	text, err := io.ReadAll(object)
	if err == nil && string(text) != probeText[offset:offset+length] {
		return ErrNoRanges
	}
	return err
}

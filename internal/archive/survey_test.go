package archive_test

import (
	"context"
	"errors"
	"io"
	"iter"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/archive"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
)

func TestSurvey(t *testing.T) {
	w, m := newWriter(t)
	bases := addBases(w, 4)
	w.Gap("test")
	addBases(w, 1)
	check := func(want string) {
		t.Helper()
		if got := outline(t, w.Database); !strings.HasPrefix(got, want) || !strings.HasSuffix(want, "/") && got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	check("1-8 @1 @2 @3 @4 9-10 @15")
	m.Set(segmentName(3), nil)
	m.Set(segmentName(7), []byte("junk that is long enough"))
	m.Set(archivetest.Identity+"/log/notes.txt", []byte("ignored"))
	damage := " log/000000000003 is missing log/000000000007 is not a segment of an archive"
	check("1-2 @1 4-6 @2 @3 8-8 @4 9-10 @15" + damage)
	m.Set(w.BaseName(bases[2]), nil)
	check("1-2 @1 4-6 @2 8-8 @4 9-10 @15" + damage + " base/")
	m.SetFault(func(op, _ string) error { return map[string]error{"open": archivetest.ErrDown}[op] })
	if _, err := w.Survey(t.Context(), nil); !errors.Is(err, archivetest.ErrDown) {
		t.Errorf("an outage gives %v", err)
	}
}

func TestSurveyFindsLostEnds(t *testing.T) {
	for want, lost := range map[string][]int{
		"2-8 @1 @2 @3 @4":                                       {1}, // no base needs it
		"3-8 @2 @3 @4 log/000000000002 is missing":              {1, 2},
		"1-7 @1 @2 @3":                                          {8}, // as if the archiver had stopped after the upload of the base
		"1-6 @1 @2 @3 log/000000000007 is missing":              {7, 8},
		"1-3 @1 log/000000000004 is missing, as are the next 3": {4, 5, 6, 7, 8},
	} {
		w, m := newWriter(t)
		addBases(w, 4)
		for _, n := range lost {
			m.Set(segmentName(n), nil)
		}
		if got := outline(t, w.Database); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// The segments that were stored during the upload of a base name the previous one, which retention deletes.
func TestSurveyFindsALostStartAfterRetention(t *testing.T) {
	w, m := newWriter(t)
	addBases(w, 1)
	slow := archive.Base{Segment: w.Open.Number, Position: w.Open.Through}
	testutil.Must(t, w.UploadBase(t.Context(), &slow, w.Recipients, func(to io.Writer) error {
		w.Seal()
		w.Seal()
		_, err := io.WriteString(to, "backup")
		return err
	}))
	w.Open.Base = slow
	addBases(w, 1)
	_, err := w.Prune(t.Context(), archive.Cutoff{})
	if got := outline(t, w.Database); err != nil || got != "3-6 @1 @2" {
		t.Fatalf("after retention: %s, %v", got, err)
	}
	m.Set(segmentName(3), nil)
	if got := outline(t, w.Database); got != "4-6 @2 log/000000000003 is missing" {
		t.Error(got)
	}
}

// A racingStore omits some names from its listings, as if their objects had been created meanwhile.
type racingStore struct {
	archive.Store
	omitted []string
}

func (s racingStore) List(ctx context.Context, dir, after string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for name, err := range s.Store.List(ctx, dir, after) {
			if !slices.Contains(s.omitted, dir+"/"+name) && !yield(name, err) {
				return
			}
		}
	}
}

func TestHoleInAListingIsNoDamage(t *testing.T) {
	w, m := newWriter(t)
	addBases(w, 3)
	w.Store = racingStore{m, []string{segmentName(4), segmentName(5)}}
	if got := outline(t, w.Database); got != "1-6 @1 @2 @3" {
		t.Error(got)
	}
}

func TestLaterSegmentsAreNoLostEnd(t *testing.T) {
	w, m := newWriter(t)
	addBases(w, 1)
	third := w.Open.Clone()
	s, err := w.Survey(t.Context(), func(h *archive.Header) {
		if h.Number == 2 {
			addBases(w, 2)
		}
	})
	if err != nil || s.LostEnd != nil || s.Periods[0].Last.Number != 2 {
		t.Errorf("with bases that were stored during the survey: %+v, %v", s, err)
	}

	for n := 3; n <= 6; n++ {
		m.Set(segmentName(n), nil)
	}
	w.Open = third
	w.Seal()
	if got := outline(t, w.Database); got != "1-3 @1" {
		t.Errorf("after the archiver has continued: %s", got)
	}
}

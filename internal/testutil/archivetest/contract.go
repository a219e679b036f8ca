package archivetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"weensydb/internal/archive"
	"weensydb/internal/testutil"
)

// Noise returns bytes that cannot be compressed.
func Noise(seed byte, n int) []byte {
	data := make([]byte, n)
	rand.NewChaCha8([32]byte{seed}).Read(data)
	return data
}

// Read returns a range of an object.
func Read(t testing.TB, s archive.Store, name string, offset, length int64) []byte {
	t.Helper()
	object, err := s.Open(t.Context(), name, offset, length)
	testutil.Must(t, err)
	defer object.Close()
	data, err := io.ReadAll(object)
	testutil.Must(t, err)
	return data
}

// List returns a whole listing.
func List(t testing.TB, s archive.Store, dir, after string) (names []string) {
	t.Helper()
	for name, err := range s.List(t.Context(), dir, after) {
		testutil.Must(t, err)
		names = append(names, name)
	}
	return names
}

// CheckStore tests an empty Store. objects is the length of a listing, which should exceed a page.
func CheckStore(t *testing.T, s archive.Store, objects int) {
	t.Run("create", func(t *testing.T) { checkCreate(t, s) })
	t.Run("ranges", func(t *testing.T) { checkRanges(t, s) })
	t.Run("upload", func(t *testing.T) { checkUpload(t, s) })
	t.Run("list", func(t *testing.T) { checkList(t, s, objects) })
}

// checkCreate races with objects that are too large for one part of a multipart upload.
func checkCreate(t *testing.T, s archive.Store) {
	var winners atomic.Int32
	var winner []byte
	testutil.Must(t, testutil.Concurrently(2, func(i int) error {
		data := Noise(byte(i), 30<<20)
		err := s.Create(t.Context(), "a/raced", data)
		if err == nil && winners.Add(1) == 1 {
			winner = data
		} else if errors.Is(err, fs.ErrExist) {
			return nil
		}
		return err
	}))
	if winners.Load() != 1 || !bytes.Equal(Read(t, s, "a/raced", 0, ToEnd), winner) {
		t.Errorf("%d writers have created one object, or it is not the winner's", winners.Load())
	}
	for range 2 {
		testutil.Must(t, s.Delete(t.Context(), "a/raced"))
	}
	if _, err := s.Open(t.Context(), "a/raced", 0, 1); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a deleted object opens with %v", err)
	}
}

func checkRanges(t *testing.T, s archive.Store) {
	testutil.Must(t, s.Create(t.Context(), "a/digits", []byte("0123456789")))
	testutil.Must(t, s.Create(t.Context(), "a/empty", nil))
	for _, c := range []struct {
		offset, length int64
		want           string
	}{{0, ToEnd, "0123456789"}, {0, 1, "0"}, {3, 4, "3456"}, {7, ToEnd, "789"}, {8, 99, "89"}, {10, 1, ""}, {99, ToEnd, ""}} {
		if got := Read(t, s, "a/digits", c.offset, c.length); string(got) != c.want {
			t.Errorf("%d bytes from %d are %q, want %q", c.length, c.offset, got, c.want)
		}
	}
	if got := Read(t, s, "a/empty", 0, 99); len(got) > 0 {
		t.Errorf("an empty object has %q", got)
	}
}

func checkUpload(t *testing.T, s archive.Store) {
	for _, size := range []int{5, 8 << 20, 17 << 20} {
		data := Noise(1, size)
		testutil.Must(t, s.Upload(t.Context(), "b/stream", bytes.NewReader(data), int64(len(data))))
		// io.ReadFull would take this error for the end.
		broken := io.MultiReader(bytes.NewReader(Noise(2, size)), iotest.ErrReader(io.ErrUnexpectedEOF))
		if err := s.Upload(t.Context(), "b/stream", broken, 0); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("a broken stream of %d bytes is uploaded with %v", size, err)
		}
		if !bytes.Equal(Read(t, s, "b/stream", 0, ToEnd), data) {
			t.Errorf("the stream of %d bytes has changed", size)
		}
	}
}

func checkList(t *testing.T, s archive.Store, objects int) {
	var want []string
	for i := range objects {
		want = append(want, fmt.Sprintf("%06d", i))
	}
	const writers = 8
	testutil.Must(t, testutil.Concurrently(writers, func(first int) (err error) {
		for i := first; i < objects && err == nil; i += writers {
			err = s.Create(t.Context(), "c/log/"+want[i], []byte{1})
		}
		return err
	}))
	testutil.Must(t, s.Upload(t.Context(), "c/logs", strings.NewReader("beside the directory"), 0))
	for after, want := range map[string][]string{"": want, want[0]: want[1:], want[objects-1]: nil} {
		if got := List(t, s, "c/log", after); !slices.Equal(got, want) {
			t.Errorf("after %q, %d names are listed, want %d", after, len(got), len(want))
		}
	}
	for dir, want := range map[string][]string{"": {"a", "b", "c"}, "c": {"log", "logs"}, "absent": nil} {
		if got := slices.Sorted(slices.Values(List(t, s, dir, ""))); !slices.Equal(got, want) {
			t.Errorf("%q has %q, want %q", dir, got, want)
		}
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	var last error
	for _, last = range s.List(canceled, "c/log", "") {
	}
	if last == nil {
		t.Error("a canceled listing looks complete")
	}
}

// ToEnd is the length of a read that exceeds every object of a test.
const ToEnd = 1 << 30

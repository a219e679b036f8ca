package dsm

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"text/template"

	"weensydb"
)

// A text is read by its String method, from whose panic package fmt recovers.
type text []byte

func (s text) String() string { return string(s) }

// hidden has ways to read a text under a recover.
var hidden = map[string]func(text) (string, error){
	"fmt": func(s text) (string, error) { return fmt.Sprint(s), nil },
	"an error": func(s text) (string, error) {
		var b strings.Builder
		err := template.Must(template.New("").Parse("{{.String}}")).Execute(&b, s)
		return b.String(), err
	},
	"another panic": func(s text) (string, error) {
		defer func() {
			if reason := recover(); reason != nil {
				panic(fmt.Sprint(reason))
			}
		}()
		return s.String(), nil
	},
	"then a nil pointer": func(s text) (string, error) {
		defer touch(nil)
		return fmt.Sprint(s), nil
	},
}

func checkHiddenFaults(t *testing.T) {
	const source, result = 5 * PageSize, 40 * PageSize
	db := openDB(t, weensydb.Config{})
	writer := newRegion(t, db, 64*PageSize)
	_, err := writer.WriteAt([]byte("alice"), source)
	must(t, err)
	for name, read := range hidden {
		_, err := writer.WriteAt([]byte("-----"), result)
		must(t, err)
		r := attach(t, db, ReadWrite)
		must(t, r.Update(t.Context(), func(mem []byte) error {
			s, err := read(mem[source:][:5])
			copy(mem[result:], s)
			return err
		}))
		var got string
		must(t, attach(t, db, ReadOnly).View(t.Context(), func(mem []byte) (err error) {
			got, err = read(mem[result:][:5])
			return err
		}))
		if got != "alice" {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestHiddenFaults(t *testing.T) { checkHiddenFaults(t) }

// TestHiddenFaultsWithoutAddress is the same on other architectures.
func TestHiddenFaultsWithoutAddress(t *testing.T) {
	defer func(saved func() (uintptr, bool)) { faultOffset = saved }(faultOffset)
	faultOffset = func() (uintptr, bool) { return 0, false }
	checkHiddenFaults(t)
}

// TestLastFaultIsFound fails if a Go release makes every function load the whole region.
func TestLastFaultIsFound(t *testing.T) {
	if want := runtime.GOARCH == "amd64" || runtime.GOARCH == "arm64"; want != (lastFault() != nil) {
		t.Errorf("found is %t", !want)
	}
}

func TestHiddenFaultBeforeNestedView(t *testing.T) {
	db := openDB(t, weensydb.Config{})
	outer := newRegion(t, db, 64*PageSize)
	poke(t, outer, 9*PageSize, 'a')
	inner := attach(t, db, ReadOnly)
	var got string
	must(t, attach(t, db, ReadOnly).View(t.Context(), func(mem []byte) error {
		got = fmt.Sprint(text(mem[9*PageSize:][:1]))
		return inner.View(t.Context(), func(mem []byte) error {
			if mem[9*PageSize] != 'a' {
				return errors.New("the inner view lacks the update")
			}
			return nil
		})
	}))
	if got != "a" {
		t.Errorf("got %q", got)
	}
}

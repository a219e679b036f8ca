package cli

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"weensydb/internal/cli/listing"
)

func TestFields(t *testing.T) {
	var out strings.Builder
	w := listing.Format{JSON: true}.Object(&out)
	for _, value := range []string{"18446744073709551615", "-1", "0.25", "007", "1.", "NaN", "", "a\"\xff"} {
		w.AddField("n", value, false)
	}
	w.AddField("version", "1.6", true)
	const want = `{ "n":18446744073709551615, "n":-1, "n":0.25, "n":"007", "n":"1.", "n":"NaN", "n":"", "n":"a\"` +
		"\ufffd" + `", "version":"1.6" } `
	if err := w.End(nil); err != nil || strings.ReplaceAll(out.String(), "\n", " ") != want {
		t.Errorf("%s, %v", &out, err)
	}
}

func TestStreamsAndStaysOpenAfterAnError(t *testing.T) {
	var out strings.Builder
	w := listing.Format{JSON: true}.Array(&out)
	for range 1000 {
		w.Add(listing.KeyOf("key"))
	}
	if out.Len() == 0 {
		t.Error("nothing is printed before the end")
	}
	lost := errors.New("lost")
	if err := w.End(lost); err != lost || json.Valid([]byte(out.String())) {
		t.Errorf("a partial list looks complete: %v", err)
	}
}

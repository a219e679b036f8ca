// Package listing prints lists as lines of text or as JSON, one entry at a time.
package listing

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"

	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/migrate"
)

// Format holds the --json flag. Commands embed it.
type Format struct {
	JSON bool `name:"json" env:"-" help:"Print the result as JSON."`
}

// Writer prints the entries of one list. It buffers a fixed amount of output.
type Writer struct {
	out      *bufio.Writer
	json     bool
	brackets string
	begun    bool

	encoded bytes.Buffer
	encoder *json.Encoder // into encoded
}

// Array returns a Writer for Add. Its JSON form is an array.
func (f Format) Array(out io.Writer) *Writer { return f.writer(out, "[]") }

// Object returns a Writer for AddField. Its JSON form is an object.
func (f Format) Object(out io.Writer) *Writer { return f.writer(out, "{}") }

func (f Format) writer(out io.Writer, brackets string) *Writer {
	w := &Writer{out: bufio.NewWriter(out), json: f.JSON, brackets: brackets}
	w.encoder = textio.NewJSONEncoder(&w.encoded)
	return w
}

// Add prints an entry: its String, or its JSON encoding.
func (w *Writer) Add(entry fmt.Stringer) error {
	if !w.json {
		_, err := fmt.Fprintln(w.out, entry)
		return err
	}
	if err := w.encoder.Encode(entry); err != nil {
		return err
	}
	return w.addEncoded()
}

var jsonNumber = lazyregexp.New(`^-?(0|[1-9]\d*)(\.\d+)?$`)

// AddField prints a name and its value. In JSON, a value that looks like a number is
// one, unless isText is set.
func (w *Writer) AddField(name, value string, isText bool) error {
	if !w.json {
		_, err := fmt.Fprintln(w.out, textio.Line(name+" "+value))
		return err
	}
	w.encoder.Encode(name) // encoding a string into a buffer cannot fail
	w.encoded.Truncate(w.encoded.Len() - len("\n"))
	w.encoded.WriteByte(':')
	if isText || !jsonNumber().MatchString(value) {
		w.encoder.Encode(value)
	} else {
		w.encoded.WriteString(value)
	}
	return w.addEncoded()
}

func (w *Writer) addEncoded() error {
	before := ","
	if !w.begun {
		before, w.begun = w.brackets[:1], true
	}
	_, err := fmt.Fprintf(w.out, "%s\n%s", before, bytes.TrimSuffix(w.encoded.Bytes(), []byte("\n")))
	w.encoded.Reset()
	return err
}

// End flushes the list and returns err, the error of producing it, or else that of the
// output. After an error the JSON is left unclosed, so that no parser takes a partial
// list for a complete one.
func (w *Writer) End(err error) error {
	switch {
	case !w.json:
	case w.begun && err == nil:
		fmt.Fprintf(w.out, "\n%s\n", w.brackets[1:])
	case w.begun:
		fmt.Fprintln(w.out)
	case err == nil:
		fmt.Fprintln(w.out, w.brackets)
	}
	return cmp.Or(err, w.out.Flush())
}

// Key is a key in an entry, in the JSON form that export uses.
type Key struct {
	Text   *string `json:"key,omitempty"`
	Base64 []byte  `json:"key_base64,omitempty"`
}

// KeyOf returns the entry for a key.
func KeyOf(key string) (k Key) {
	k.Text, k.Base64 = migrate.TextOrBytes([]byte(key))
	return k
}

// String formats the key for a line of text.
func (k Key) String() string {
	if k.Text == nil {
		return textio.Name(string(k.Base64))
	}
	return textio.Name(*k.Text)
}

// Name is like Key, for the name of a lock or a transaction.
type Name struct {
	Text   *string `json:"name,omitempty"`
	Base64 []byte  `json:"name_base64,omitempty"`
}

// NameOf returns the entry for a name.
func NameOf(name string) Name { return Name(KeyOf(name)) }

// String formats the name for a line of text.
func (n Name) String() string { return Key(n).String() }

package auth

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Limits of credentials and of the files that hold them, in bytes.
const (
	MaxName     = 128
	MaxPassword = 256
	MaxFile     = 4 << 20

	maxPrefix   = 250 // the longest key
	maxPrefixes = 64  // of one user: each request compares its keys with them
)

// Placeholders in a user file. A line names its prefixes explicitly, so that one that is cut
// short does not grant access to all keys.
const (
	noPassword = "-"
	allKeys    = "*"
)

// certificateField begins the optional field that holds Entry.Certificate.
const certificateField = "certificate="

// NoCertificate is the Entry.Certificate of a user who logs in only by password.
const NoCertificate = "none"

// An Entry is one user of a user file: a line of the form "NAME HASH [certificate=ID] RIGHTS PREFIX...".
type Entry struct {
	Name string
	Hash *Hash // nil: the user logs in only by certificate

	// Certificate is the serialNumber attribute that the subject of the user's certificates must have, or NoCertificate.
	// If it is "", the common name suffices.
	Certificate string

	Grant
	Line int // in the file, from 1
}

// String returns the line of e, without a line end.
func (e *Entry) String() string {
	hash, prefixes := noPassword, allKeys
	if e.Hash != nil {
		hash = e.Hash.String()
	}
	if len(e.Prefixes) > 0 {
		prefixes = strings.Join(e.Prefixes, " ")
	}
	fields := []string{e.Name, hash}
	if e.Certificate != "" {
		fields = append(fields, certificateField+e.Certificate)
	}
	return strings.Join(append(fields, e.Rights.String(), prefixes), " ")
}

// Validate checks the name and the grant.
func (e *Entry) Validate() error {
	if err := checkName(e.Name); err != nil {
		return err
	}
	for _, prefix := range e.Prefixes {
		switch {
		case !isWord(prefix, maxPrefix):
			return fmt.Errorf("invalid prefix %.60q: use 1 to %d bytes of printable UTF-8 without spaces", prefix, maxPrefix)
		case strings.HasSuffix(prefix, allKeys):
			return fmt.Errorf("invalid prefix %.60q: a prefix is not a pattern; omit the *", prefix)
		case strings.HasPrefix(prefix, "#"):
			return fmt.Errorf("invalid prefix %.60q: a prefix cannot start with #, and a comment needs its own line", prefix)
		}
	}
	switch {
	case len(e.Prefixes) > maxPrefixes:
		return fmt.Errorf("a user can have at most %d prefixes", maxPrefixes)
	case len(e.Prefixes) > 0 && e.Has(Admin):
		return errors.New("the admin right applies to the whole database and cannot be limited to a prefix")
	}
	return nil
}

// Warning describes a prefix that is valid but probably a mistake, or returns "".
func (e *Entry) Warning() string {
	for _, prefix := range e.Prefixes {
		_, err := ParseRights(strings.ToLower(strings.Trim(prefix, ",")))
		switch {
		case err == nil:
			return fmt.Sprintf("%q is taken as a key prefix, and %s has only the rights %s: separate rights by commas without spaces", prefix, e.Name, e.Rights)
		case strings.Contains(prefix, ","):
			return fmt.Sprintf("the comma is part of the prefix %.60q: separate prefixes by spaces", prefix)
		case strings.ContainsAny(prefix[:1], `"'`):
			return fmt.Sprintf("the quotation mark is part of the prefix %.60q", prefix)
		}
	}
	return ""
}

// PasswordWarning says that a password "ends with a space" or begins with one, or returns "".
func PasswordWarning(password string) string {
	switch {
	case strings.TrimRightFunc(password, unicode.IsSpace) != password:
		return "ends with a space"
	case strings.TrimSpace(password) != password:
		return "begins with a space"
	}
	return ""
}

// checkName does not quote the name: a malformed line may start with a password.
func checkName(name string) error {
	if !isWord(name, MaxName) || name[0] == '#' || strings.Contains(name, ":") {
		return fmt.Errorf("invalid user name: use 1 to %d bytes of printable UTF-8, without spaces, colons or a leading #", MaxName)
	}
	return nil
}

// CheckPassword reports whether every protocol can carry a password.
func CheckPassword(password string) error {
	switch {
	case len(password) == 0 || len(password) > MaxPassword:
		return fmt.Errorf("a password must have 1 to %d bytes", MaxPassword)
	case strings.ContainsFunc(password, func(r rune) bool { return r < ' ' || r == 0x7f }):
		return errors.New("a password must not contain control characters")
	}
	return nil
}

func isWord(s string, limit int) bool {
	return len(s) > 0 && len(s) <= limit && utf8.ValidString(s) &&
		!strings.ContainsFunc(s, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
}

// ParseUsers parses a user file. Blank lines and lines that start with # are ignored.
func ParseUsers(text string) ([]Entry, error) {
	var entries []Entry
	lines := map[string]int{}
	err := eachLine(text, func(n int, line string) error {
		e, err := parseEntry(strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' }))
		if err == nil && lines[e.Name] != 0 {
			err = fmt.Errorf("user %q is already defined on line %d", e.Name, lines[e.Name])
		}
		e.Line, lines[e.Name] = n, n
		entries = append(entries, e)
		return err
	})
	return entries, err
}

func parseEntry(fields []string) (e Entry, err error) {
	if len(fields) > 2 && strings.HasPrefix(fields[2], certificateField) {
		e.Certificate = strings.TrimPrefix(fields[2], certificateField)
		if !isWord(e.Certificate, MaxName) {
			return e, fmt.Errorf("%s needs an ID of 1 to %d printable bytes, or %s", certificateField, MaxName, NoCertificate)
		}
		fields = slices.Delete(fields, 2, 3)
	}
	if len(fields) < 4 {
		return e, errors.New("expected a name, a password hash, rights, and key prefixes or *; add users with 'weensydb user add'")
	}
	if e.Name = fields[0]; fields[1] != noPassword {
		if e.Hash, err = parseHash(fields[1]); err != nil {
			return e, err
		}
	}
	if e.Rights, err = ParseRights(fields[2]); err != nil {
		return e, err
	}
	if !slices.Equal(fields[3:], []string{allKeys}) {
		e.Prefixes = fields[3:]
	}
	return e, e.Validate()
}

// parsePasswords parses memcached's "user:password" lines. A user may have several.
func parsePasswords(text string) (map[string][]string, error) {
	passwords := map[string][]string{}
	err := eachLine(text, func(_ int, line string) error {
		name, password, ok := strings.Cut(line, ":")
		if !ok {
			return errors.New("expected user:password")
		}
		if err := checkName(name); err != nil {
			return err
		}
		passwords[name] = append(passwords[name], password)
		return CheckPassword(password)
	})
	return passwords, err
}

// eachLine calls f for each line that is neither blank nor a comment, until it fails.
func eachLine(text string, f func(n int, line string) error) error {
	n := 0
	for line := range strings.Lines(text) {
		n++
		line = strings.TrimPrefix(strings.TrimRight(line, "\r\n"), "\ufeff")
		if start := strings.TrimLeft(line, " \t"); start == "" || start[0] == '#' {
			continue
		}
		if err := f(n, line); err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
	}
	return nil
}

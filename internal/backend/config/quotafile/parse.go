package quotafile

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/base/quantity"
	"weensydb/internal/base/textio"
	"weensydb/internal/storage/quota"
)

const (
	maxPrefix   = 250 // bytes of the longest key
	maxWarnings = 10  // about the lines of one file

	minPlainSize = 64 << 10 // a smaller number without a unit was probably not meant as bytes
)

// contents are the result of one load.
type contents struct {
	quotas   []quota.Quota // sorted by prefix
	warnings []string
}

// parse reads lines of the form "PREFIX SIZE". Blank lines and comments are ignored.
func parse(text string) (*contents, error) {
	c := new(contents)
	var numbers []int // of the line of each quota
	n := 0
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text) // a file can mix line ends
	for line := range strings.Lines(text) {
		n++
		line = strings.TrimSpace(strings.TrimPrefix(line, textio.BOM))
		if line == "" || line[0] == '#' {
			continue
		}
		q, warning, err := parseLine(line)
		if err == nil {
			err = CheckAddition(q, c.quotas, numbers)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n, err)
		}
		if warning != "" && len(c.warnings) < maxWarnings {
			c.warnings = append(c.warnings, fmt.Sprintf("line %d: %s", n, warning))
		}
		c.quotas = append(c.quotas, q)
		numbers = append(numbers, n)
	}
	slices.SortFunc(c.quotas, byPrefix)
	return c, nil
}

// ParseLine returns the quota that a line of a quota file sets.
func ParseLine(line string) (quota.Quota, error) {
	q, _, err := parseLine(line)
	return q, err
}

// CheckAddition checks q against the earlier quotas, which are on the lines with these numbers.
func CheckAddition(q quota.Quota, earlier []quota.Quota, numbers []int) error {
	if len(earlier) == quota.Max {
		return fmt.Errorf("there can be at most %d quotas", quota.Max)
	}
	for i, e := range earlier {
		switch {
		case q.Prefix == e.Prefix:
			return fmt.Errorf("prefix %.60q already has a quota on line %d", q.Prefix, numbers[i])
		case q.Prefix == quota.Others, e.Prefix == quota.Others:
		case strings.HasPrefix(q.Prefix, e.Prefix), strings.HasPrefix(e.Prefix, q.Prefix):
			return fmt.Errorf("prefix %.60q overlaps %.60q on line %d: no prefix may begin with another",
				q.Prefix, e.Prefix, numbers[i])
		}
	}
	return nil
}

// sizeSyntax is narrower than quantity.Size, which also takes fractions of a byte and exponents.
var sizeSyntax = lazyregexp.New(`^(?i)(\d+( ?b)?|\d+(\.\d+)? ?[kmgtp]i?b?)$`)

// escapeSyntax finds attempts at escaping or quoting within a word.
var escapeSyntax = lazyregexp.New(`%[[:xdigit:]]{2}|[\\"']`)

// parseLine also returns a warning if the line is valid but probably a mistake.
func parseLine(line string) (q quota.Quota, warning string, err error) {
	prefix, rest, err := cutPrefix(line)
	if err != nil {
		return q, "", err
	}
	rest, _, _ = strings.Cut(rest, "#")
	size := strings.Join(strings.Fields(rest), " ")
	size = strings.Trim(size, `"'`)
	q.Prefix = prefix
	q.Size, err = quantity.Size(size)
	switch {
	case size == "":
		return q, "", errors.New("expected a prefix, a space and a size, such as: app: 64MiB")
	case prefix == "" || len(prefix) > maxPrefix:
		return q, "", fmt.Errorf("a prefix must have 1 to %d bytes; * stands for all other names", maxPrefix)
	case prefix != quota.Others && strings.HasSuffix(prefix, "*"):
		return q, "", errPattern(prefix)
	case err != nil || !sizeSyntax().MatchString(size):
		return q, "", fmt.Errorf("invalid size %.60q: a line has one prefix and one size, such as 512MiB or 1.5G", size)
	case q.Size < minPlainSize && !strings.ContainsFunc(size, unicode.IsLetter):
		warning = fmt.Sprintf("the size has no unit, so %.60q is limited to %d bytes", prefix, q.Size)
	case strings.ContainsAny(prefix, ",;") && strings.HasPrefix(line, prefix):
		warning = fmt.Sprintf("the comma or semicolon is part of the prefix %.60q; quote it if that is intended", prefix)
	case escapeSyntax().MatchString(prefix) && strings.HasPrefix(line, prefix):
		warning = fmt.Sprintf("the prefix %.60q is taken literally; only double quotes allow spaces and escapes", prefix)
	}
	return q, warning, nil
}

// cutPrefix reads a word, text in single quotes, or text in double quotes with Go's escapes.
func cutPrefix(line string) (prefix, rest string, err error) {
	switch line[0] {
	case '"':
		quoted, err := strconv.QuotedPrefix(line)
		if err != nil {
			return "", "", errors.New("the prefix lacks its closing quotation mark, or has an invalid escape")
		}
		prefix, _ = strconv.Unquote(quoted)
		return prefix, line[len(quoted):], checkPrintable(quoted)
	case '\'':
		prefix, rest, closed := strings.Cut(line[1:], "'")
		if !closed {
			return "", "", errors.New("the prefix lacks its closing quotation mark")
		}
		return prefix, rest, checkPrintable(prefix)
	}
	prefix = strings.Fields(line)[0]
	rest = line[len(prefix):]
	switch {
	case strings.IndexAny(prefix, "`“”„‘’«") == 0:
		return "", "", fmt.Errorf("invalid prefix %.60q: use straight quotation marks, or none", prefix)
	case prefix != quota.Others && strings.Contains(prefix, "*") && rest != "":
		return "", "", errPattern(prefix)
	}
	return prefix, rest, checkPrintable(prefix)
}

func checkPrintable(text string) error {
	if !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return fmt.Errorf("prefix %.60q is not printable UTF-8: save the file as UTF-8, or use escapes in double quotes", text)
	}
	return nil
}

func errPattern(prefix string) error {
	return fmt.Errorf("invalid prefix %.60q: a prefix is not a pattern; omit the *, or use it alone for all other names", prefix)
}

func byPrefix(a, b quota.Quota) int { return strings.Compare(a.Prefix, b.Prefix) }

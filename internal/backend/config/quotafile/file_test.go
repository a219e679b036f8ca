package quotafile

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/storage/quota"
)

func write(t *testing.T, name, text string) string {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func mustLoad(t *testing.T, text string) *File {
	t.Helper()
	f, err := Load(write(t, filepath.Join(t.TempDir(), "quotas"), text))
	if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return f
}

func utf16(ascii string) string { return strings.Join(strings.Split(ascii, ""), "\x00") + "\x00" }

func manyQuotas(n int) (text string) {
	for i := range n {
		text += fmt.Sprintf("%0250d 1024P\n", i)
	}
	return text
}

func TestSpellings(t *testing.T) {
	const plain = "app: 64MiB\n* 1536K\n"
	want := []quota.Quota{{Prefix: "*", Size: 1536 << 10}, {Prefix: "app:", Size: 64 << 20}}
	digest := mustLoad(t, plain).Digest()
	for _, text := range []string{
		plain,
		"\xff\xfe" + utf16(plain),
		"\ufeffapp: 64M\r\n\ufeff* 1.5m",
		"# quotas\rapp: 64M\r* 1.5m\n",
		"app: 64mb\r* 1572864\r",
		"# caf\xe9\n\n  *\t1.5 MiB\t\n\tapp:   64  Mi # the shop's\n",
		"app:\u00a064\u202fMB\n* 1572864 B#rest\n",
		"\"\\x61pp:\" \"64M\"\n'*' '1.5 M'\n",
	} {
		f := mustLoad(t, text)
		if !slices.Equal(f.Quotas(), want) || f.Digest() != digest || len(f.Warnings(1<<30)) > 0 {
			t.Errorf("%q: got %v, digest %s, warnings %q", text, f.Quotas(), f.Digest(), f.Warnings(1<<30))
		}
	}
	if mustLoad(t, "app: 65MiB\n* 1536K\n").Digest() == digest || mustLoad(t, "# none\n").Digest() != "" {
		t.Error("the digest does not follow the quotas")
	}
	for word, want := range map[string]string{`a#b`: "a#b", `"#a b"`: "#a b", `'*\a'`: `*\a`, `"\xff"`: "\xff", "é:": "é:"} {
		if got := mustLoad(t, "* 1M\n"+word+" 1K").Quotas(); !slices.Contains(got, quota.Quota{Prefix: want, Size: 1024}) {
			t.Errorf("%s: got %v", word, got)
		}
	}
}

func TestBadReloadKeepsQuotas(t *testing.T) {
	f := mustLoad(t, "old: 1M\n")
	digest, applied := f.Digest(), 0
	stop := f.Follow(func([]quota.Quota) { applied++ })
	for want, texts := range map[string][]string{
		"is empty":                  {"", "\ufeff", " \r\n"},
		"line 2: expected a prefix": {"\na", "#\na=1M", "\r\n*,1M", "\na # 1M"},
		"line 1: invalid size": {
			"a -1", "a 1,5G", "a 1.234", "a 1 024M", "a NaN", "a 10%", "a b 1M", "1M a", "a = 1M", "a 9999999P", "a \x1b",
		},
		"not a pattern":                             {"app:* 1M", `"app:*" 1M`, "*.jpg 1M", "a:*:b 1M", "*: 1M"},
		"quotation mark":                            {`"a 1M`, "'a 1M", "“a” 1M", `"\q" 1M`},
		"not printable":                             {"\u200ba 1M", "caf\xe9 1M", "\"caf\xe9\" 1M", utf16("a 1M")},
		"1 to 250 bytes":                            {`"" 1M`, strings.Repeat("a", 251) + " 1M"},
		"already has a quota on line 2":             {"\na 1M\n'a' 2M", "\n* 1M\n* 1M"},
		`line 3: prefix "ab" overlaps`:              {"a 1M\n\nab 1M", "abc 1M\nb 1M\nab 1M"},
		"line 257: there can be at most 256":        {manyQuotas(257)},
		fmt.Sprint("more than ", maxFile, " bytes"): {strings.Repeat("#", maxFile+1)},
	} {
		for _, text := range texts {
			write(t, f.name, text)
			got := fmt.Sprint(f.Reload())
			if !strings.Contains(got, want) || !strings.Contains(got, f.name) || strings.Contains(got, "\x1b") {
				t.Errorf("%.40q: got %q, want %q", text, got, want)
			}
		}
	}
	if applied != 1 || f.Digest() != digest {
		t.Fatalf("the quotas are %v, and were applied %d times", f.Quotas(), applied)
	}
	write(t, f.name, "# none\n")
	for range 2 {
		if err := f.Reload(); err != nil || applied != 2 || f.Quotas() != nil {
			t.Errorf("%v; the quotas are %v, and were applied %d times", err, f.Quotas(), applied)
		}
		stop()
	}
	if _, err := Load(t.TempDir()); !strings.Contains(fmt.Sprint(err), "not a regular file") {
		t.Errorf("a directory: %v", err)
	}
}

func TestWarnings(t *testing.T) {
	for text, want := range map[string]string{
		"'a,' 2M\n* 0B":             "",
		"a 1M":                      "no line for *",
		"a 2M\n* 1M":                "add up to 3MiB, more than the usable memory of 2MiB",
		manyQuotas(255) + "* 1024P": "add up to 256EiB",
		"* 1M\na 64":                `line 2: the size has no unit, so "a" is limited to 64 bytes`,
		"* 0":                       "limited to 0 bytes",
		"my%20app 1M\n* 1M":         "taken literally",
		"\\xff 1M\n* 1M":            "taken literally",
		"a:, 1M\n* 1M":              "line 1: the comma",
	} {
		got := mustLoad(t, text).Warnings(2 << 20)
		if len(got) != min(1, len(want)) || !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%.40q: got %q, want %q", text, got, want)
		}
	}
}

func TestZeroFileHasNoQuotas(t *testing.T) {
	if f := new(File); f.Quotas() != nil || f.Warnings(0) != nil || f.Reload() == nil {
		t.Error("it has quotas or warnings, or can be reloaded")
	}
}

package auth

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// referenceHash is the hash of "password" in the tests of argon2's reference implementation.
const referenceHash = "$argon2id$v=19$m=256,t=2,p=1$c29tZXNhbHQ$nf65EOgLrQMR/uIPnA4rEsF5h7TKyQwu9U1bMCHGi/4"

func TestParseUsers(t *testing.T) {
	entries, err := ParseUsers("# comment\r\n\r\n  alice\t" + referenceHash + "  write,read a: b#c \r\n\ufeffzoë - admin *")
	if err != nil || len(entries) != 2 {
		t.Fatal(entries, err)
	}
	alice, zoe := entries[0], entries[1]
	if !alice.Hash.Matches([]byte("password")) || alice.Hash.Matches([]byte("Password")) {
		t.Error("the reference hash does not verify")
	}
	if got, want := alice.String(), "alice "+referenceHash+" read,write a: b#c"; got != want || alice.Line != 3 {
		t.Errorf("line %d: %q, want %q", alice.Line, got, want)
	}
	if zoe.Hash != nil || zoe.Restricted() || zoe.Rights != Admin {
		t.Errorf("%+v", zoe)
	}
}

// abcHash is the SHA-256 of "abc", from FIPS 180.
const abcHash = "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"

func TestSHA256Users(t *testing.T) {
	file := writeText(t, "alice "+abcHash+" read *\nbob - read *\n")
	g, err := Load(Files{AuthFile: file})
	if err != nil {
		t.Fatal(err)
	}
	for _, login := range []string{"alice:abd", "alice:", "alice:" + abcHash, "bob:abc", "nobody:abc", "alice:abc"} {
		name, password, _ := strings.Cut(login, ":")
		if u := g.Authenticate(t.Context(), "", name, password); (u != nil) != (login == "alice:abc") {
			t.Errorf("%s: got %v", login, u)
		}
	}
}

func TestInvalidUsers(t *testing.T) {
	sum := func(password string) string {
		return fmt.Sprintf("a sha256:%x read *", sha256.Sum256([]byte(password)))
	}
	hash := func(old, new string) string { return "a " + strings.Replace(referenceHash, old, new, 1) + " read *" }
	for line, want := range map[string]string{
		"a:hunter2":                           "expected a name",
		"a - read":                            "expected a name", // cut short, it must not mean all keys
		"a hunter2 read *":                    "argon2id hash",
		"a sha256:hunter2 read *":             "64 hexadecimal",
		sum(""):                               "empty password",
		sum("\n"):                             "empty password",
		"a sha256: read *":                    "64 hexadecimal",
		"a " + abcHash + "00 read *":          "64 hexadecimal",
		hash("m=256,t=2,p=1", "m=0,t=0,p=0"):  "argon2id hash",
		"a:hunter2 - read *":                  "invalid user name",
		"a\x1b - read *":                      "invalid user name",
		"a - root *":                          "unknown right",
		"a - read, *":                         "unknown right",
		"a - read a:*":                        "not a pattern",
		"a - read a: *":                       "not a pattern",
		"a - read a: # the shop":              "own line",
		"a - read a:\u00a0":                   "invalid prefix",
		"a - admin a:":                        "whole database",
		"ok - write *":                        "already defined on line 1",
		"a - read" + strings.Repeat(" p", 65): "at most 64",
		hash("argon2id", "argon2i"):           "argon2id hash",
		hash("m=256", "m=4194304"):            "must be between",
		hash("m=256", "m=99999999999"):        "argon2id hash",
		hash("t=2", "t=0"):                    "must be between",
		hash("t=2", "t=1000"):                 "must be between",
		hash("p=1", "p=0"):                    "must be between",
		hash("c29tZXNhbHQ", "c29t"):           "the salt",
		"a " + referenceHash[:strings.LastIndex(referenceHash, "$")+1] + " read *": "the salt", // an empty hash would match any password
	} {
		_, err := ParseUsers("ok - read *\n" + line + "\n")
		if err == nil || !strings.HasPrefix(err.Error(), "line 2: ") || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v; want an error with %q", line, err, want)
		}
	}
}

func TestInvalidFiles(t *testing.T) {
	dir := t.TempDir()
	users := writeText(t, "a - read *\n")
	for want, files := range map[string]Files{
		"is empty":               {AuthFile: writeText(t, "")},
		"not a regular file":     {AuthFile: dir},
		"missing":                {AuthFile: filepath.Join(dir, "missing")},
		"used together":          {AuthFile: users, PasswordFile: users},
		"expected user:password": {PasswordFile: users},
		"1 to 256 bytes":         {PasswordFile: writeText(t, "a:\n")},
		"both a server":          {TLSClientCA: users},
		"no certificate in PEM":  {TLSCert: users, TLSKey: users},
		"truncated":              {TLSCert: writeText(t, "-----BEGIN CERTIFICATE-----\nMIIB"), TLSKey: users},
	} {
		if g, err := Load(files); g != nil || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v; want an error with %q", files, err, want)
		}
	}
}

// FuzzUserFile checks that whatever is accepted means the same when it is written back.
func FuzzUserFile(f *testing.F) {
	f.Add("# c\nalice " + referenceHash + " read,write a: b:\r\nbob - admin *")
	f.Add("alice " + abcHash + " read *")
	f.Add("alice:secret\nbob:a:b c\n")
	f.Fuzz(func(t *testing.T, text string) {
		passwords, err := parsePasswords(text)
		for name, list := range passwords {
			if err == nil && !strings.Contains(text, name+":"+list[0]) {
				t.Errorf("%q has no line for %q", text, name)
			}
		}
		entries, err := ParseUsers(text)
		if err != nil {
			return
		}
		for _, e := range entries {
			again, err := ParseUsers(e.String())
			if e.Line = 1; err != nil || !reflect.DeepEqual(again, []Entry{e}) {
				t.Errorf("%q is read back as %v, %v", e.String(), again, err)
			}
		}
	})
}

func TestCovers(t *testing.T) {
	grant := func(r Rights, prefixes ...string) *Grant { return &Grant{r, prefixes} }
	for _, c := range []struct {
		new, old *Grant
		want     bool
	}{
		{grant(Read | Write), grant(Read, "a"), true},
		{grant(Read, "a"), grant(Read, "ab", "ac"), true},
		{grant(Read, "ab"), grant(Read, "a"), false},
		{grant(Read, "a"), grant(Read, "a", "b"), false},
		{grant(Read, "a"), grant(Read), false},
		{grant(Read), grant(Read | Admin), false},
		{nil, grant(Read), false},
	} {
		if c.new.Covers(c.old) != c.want {
			t.Errorf("%v covers %v: want %v", c.new, c.old, c.want)
		}
	}
}

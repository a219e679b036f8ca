package memcached

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/backend/auth"
	"weensydb/internal/cli/serve"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
)

// configure splits a command line at spaces, and understands it without any environment.
func configure(line string) (*settings, *serve.Options) {
	s := parse(testutil.Arguments(line))
	return s, s.options(func(string) string { return "" })
}

func TestSecurityVariablesAreNotIgnored(t *testing.T) {
	for _, name := range []string{"WEENSYDB_AUTH_FILE", "WEENSYDB_TLS_CERT", "WEENSYDB_TLS_CLIENT_CA", "WEENSYDB_ALLOW", "WEENSYDB_CONFIG"} {
		s := parse(nil)
		s.options(func(asked string) string { return map[string]string{name: "x"}[asked] })
		if !strings.Contains(fmt.Sprint(s.mistakes), name) {
			t.Errorf("%s: %v", name, s.mistakes)
		}
	}
}

func TestGetopt(t *testing.T) {
	for line, want := range map[string]string{
		"-vv|-m64":                "v= v= m=64",
		"-dMp1|-p|2":              "d= M= p=1 p=2",
		"-vp|-1":                  "v= p=-1",
		"--port=1|--port|2":       "p=1 p=2",
		"-m 64|--memory-limit=":   "m=64 m=",
		"--conn|5|--verbose=2":    "c=5 v=2",
		"--listen|a|--listen-b=1": "l=a b=1",
		"-s|-d|--":                "s=-d",
	} {
		uses, mistakes := getopt(strings.Split(line, "|"), "")
		var got []string
		for _, u := range uses {
			got = append(got, fmt.Sprintf("%c=%s", u.flag.short, u.value))
		}
		if strings.Join(got, " ") != want || mistakes != nil {
			t.Errorf("%s: got %q, %v; want %s", line, got, mistakes, want)
		}
	}
}

func TestSettings(t *testing.T) {
	s, o := configure("")
	if c := o.Config; !c.Cache || c.MaxConns != 1024 || c.SocketMode != 0o700 || len(c.Weensy) > 0 || o.HTTP != "" ||
		fmt.Sprint(s.listen, s.port, s.mistakes, s.notices) != "[127.0.0.1:-1] 11211 [] []" {
		t.Errorf("defaults: %+v", s)
	}
	s, o = configure("-s /s -a 660 -m 128m -I 512k -c 7 -t 3 -MFX -U 0 -B auto -o idle_timeout=5,,maxconns_fast --dir d --durability none --http [::1]:1 --rpc --log-format json")
	c := o.Config
	got := fmt.Sprintln(s.socket, c.SocketMode, s.itemMemory>>20, c.MaxItemSize>>10, c.MaxConns, o.Threads, c.NoEviction, c.DisableFlush, c.DisableDump,
		c.IdleTimeout, c.Cache, c.Dir, c.Durability, o.HTTP, o.JSON, s.mistakes, s.notices)
	if want := "/s -rw-rw---- 128 512 7 3 true true true 5s false d none [::1]:1 true [] []\n"; got != want {
		t.Errorf("got  %swant %s", got, want)
	}
	for line, want := range map[string]string{"--dir d --evict expiring": "expiring", "--evict any": "any", "-M --evict none": "none", "--dir d": ""} {
		if s, o := configure(line); string(o.Config.Evict) != want || len(s.mistakes) > 0 {
			t.Errorf("%s: Evict is %q; %v", line, o.Config.Evict, s.mistakes)
		}
	}
	for line, want := range map[string]bool{"--http [::1]:1": false, "--http [::1]:1 -s /s": true, "--http :1 --insecure": true, "--http :1 --insecure --rpc": false} {
		if _, o := configure(line); o.NoRPC != want {
			t.Errorf("%s: NoRPC is %v", line, o.NoRPC)
		}
	}
}

func TestMistakes(t *testing.T) {
	for line, want := range map[string]string{
		"-x":                   "-x: unknown flag",
		"-vé":                  "-é: unknown flag",
		"--bogus=1":            "--bogus: unknown flag",
		"--=1":                 "--: unknown flag",
		"--mem=1":              "could be --memory-limit or --memory-file",
		"--daemon=1":           "takes no value",
		"-m":                   "-m: missing value",
		"64":                   "64: unexpected argument",
		"-- -v":                "-v: unexpected argument",
		"-m 2g":                "-m 2g: must be a positive number of megabytes",
		"-m 0":                 "-m 0: must be a positive",
		"-m 99999999999999":    "must be a positive",
		"-I 1024m":             "from 1k to 512m",
		"-p 65536":             "-p 65536: must be an integer from -1 to 65535",
		"-p 0":                 "-s is required",
		"-p 0 -l 127.0.0.1:1":  "-s is required",
		"-c 0":                 "-c 0: must be an integer",
		"-t 100000":            "must be an integer from 1 to 1024",
		"-a 0":                 "must be octal",
		"--user=":              "missing value",
		"-l ,":                 "missing address",
		"-l a:b":               `invalid port "b"`,
		"-l [::1":              "invalid host",
		"-l :1":                "invalid host",
		"-l notls:127.0.0.1:1": "need -Z",
		"-l mtls:localhost":    "need -Z",
		"-l mtls:notls:1":      "not supported",
		"-l notls:":            "invalid host",
		"-l proto[proxy]:a:1":  "not supported",
		"-l tag_x_:a:1":        "not supported",
		"-U 11211":             "-U 11211: only 0 is supported",
		"-B http":              "must be auto, ascii or binary",
		"-A":                   "-A: not supported",
		"-e /f --dir d":        "needs cache mode",
		"-o ext_path=/f":       "must be FILE:SIZE",
		"-o ext_path=/f:1k":    "at least 1 MiB",
		"-o ext_path=/f:99T":   "exceed the limit",
		"-M -o ext_path=f:1G":  "needs eviction",
		"--evict lru --dir d":  "--evict lru: must be none, expiring or any",
		"--evict expiring":     "--evict expiring: needs --dir",
		"--evict none":         "or none with -M",
		"-M --evict any":       "--evict any: contradicts -M",
		"-o ext_timeout=soon":  "positive duration",
		"-S":                   "-S: needs users",
		"-Y /no/such/file":     "/no/such/file",
		"-Z":                   "needs -o ssl_chain_cert",
		"-Z -s /s":             "not supported with -s",
		"-o ssl_chain_cert=c":  "need -Z",
		"-o ssl_verify_mode=2": "need -Z",
		"-o ssl_ciphers=HIGH":  "not supported",
		"-o ssl_min_version=3": "need -Z",
		"-o ssl_min_version=4": "from 0 to 3",
		"-o drop_privileges":   "not supported",
		"-o sock_cookie_id=1":  "not supported",
		"-o modern,bogus=1":    "-o bogus=1: unknown extended option",
		"-o idle_timeout":      "must be an integer",
		"--http :1":            "reachable from other machines",
		"--short-touches":      "needs --dir",
		"--durability none":    "needs --dir",
		"--config /no/such":    "--config /no/such: open",

		"-Z -o ssl_chain_cert=c,ssl_verify_mode=2": "needs -o ssl_ca_cert",
	} {
		if s, _ := configure(line); len(s.mistakes) != 1 || !strings.Contains(s.mistakes[0].Error(), want) {
			t.Errorf("%s: got %q, want one mistake with %q", line, s.mistakes, want)
		}
	}
}

func TestNotices(t *testing.T) {
	for line, want := range map[string]string{
		"-f 1.1":                "-f 1.1 has no effect: there are no slab classes",
		"-o hashpower=20":       "-o hashpower=20 has no effect",
		"-vvv":                  "requests are not logged",
		"-m 2":                  "-m 2 is raised to 11MiB",
		"-l 0.0.0.0 -l 0.0.0.0": "0.0.0.0:11211 is reachable from other machines without authentication",
		"-l 0.0.0.0 -s /s":      "-s disables TCP",
	} {
		if s, _ := configure(line); s.mistakes != nil || len(s.notices) != 1 || !strings.Contains(s.notices[0], want) {
			t.Errorf("%s: got %q, %v; want one notice with %q", line, s.notices, s.mistakes, want)
		}
	}
}

func TestAddresses(t *testing.T) {
	s, _ := configure("-l 127.0.0.1,::1;[::1]:2 --listen=cache-1.example:3 -l [fe80::1%lo],*,*:4,tagged")
	want := "[127.0.0.1:-1 [::1]:-1 [::1]:2 cache-1.example:3 [fe80::1%lo]:-1 :-1 :4 tagged:-1]"
	if fmt.Sprint(s.listen) != want || s.mistakes != nil {
		t.Errorf("got %v, %v", s.listen, s.mistakes)
	}
}

func TestListen(t *testing.T) {
	port := strings.TrimPrefix(testutil.ReserveAddr(t), "127.0.0.1:")
	_, o := configure("-l 127.0.0.1,localhost -p " + port)
	listeners, err := o.Listen()
	if err != nil || listeners[0].Addr().String() != "127.0.0.1:"+port {
		t.Fatalf("one address under two names: %v, %v", listeners, err)
	}
	for _, l := range listeners {
		defer l.Close()
	}
	_, o = configure("-l 127.0.0.1:0,127.0.0.1:" + port)
	listeners, err = o.Listen()
	if failure, ok := errors.AsType[*weensydb.ListenError](err); !ok || failure.Address != "127.0.0.1:"+port || listeners != nil {
		t.Errorf("an address in use: %v, %v", listeners, err)
	}
}

func TestSecurity(t *testing.T) {
	ca := certs.NewCA(t)
	pair := ca.Issue("server")
	cert, _ := os.ReadFile(pair.CertFile)
	key, _ := os.ReadFile(pair.KeyFile)
	plain := clitest.InputFile(t, "alice:secret\n")
	withTLS := "-Z -o ssl_chain_cert=" + pair.CertFile + ",ssl_key=" + pair.KeyFile + ",ssl_ca_cert=" + ca.CertFile
	for line, want := range map[string]string{
		"":                             "",
		"-S":                           "users",
		"-Y " + plain:                  "users",
		withTLS:                        "tls",
		withTLS + ",ssl_verify_mode=2": "tls ca",
		"-S --auth-file " + authtest.File(t, "alice secret read"):                "users",
		"-Z -o ssl_chain_cert=" + clitest.InputFile(t, string(cert)+string(key)): "tls",
	} {
		s := parse(testutil.Arguments(line))
		g := (*auth.Guard)(s.options(func(name string) string { return map[string]string{"MEMCACHED_SASL_PWDB": plain}[name] }).Config.Security)
		users := g.HasUsers() && g.Authenticate(t.Context(), "127.0.0.1", "alice", "secret") != nil
		if s.mistakes != nil || users != (want == "users") || g.HasTLS() != strings.Contains(want, "tls") || g.HasClientCA() != strings.Contains(want, "ca") {
			t.Errorf("%s: users %v, TLS %v, CA %v, %v; want %q", line, users, g.HasTLS(), g.HasClientCA(), s.mistakes, want)
		}
	}
	// Each line of this broken user file would be a valid user:password.
	if s, _ := configure("-Y " + clitest.InputFile(t, "a:b $argon2id$ read a:\n")); s.files.AuthFile == "" || s.mistakes == nil {
		t.Errorf("a file with hashes is read as passwords: %+v", s.files)
	}
}

// TestItemMemory fills a cache, and compares what it holds with -m.
func TestItemMemory(t *testing.T) {
	for line, want := range map[string]int{"-m 64": 64, "-m 64 -I 10m": 64, "-m 2": 11, "-m 20 -I 8m": 24} {
		s, o := configure(line + " -M")
		db, err := weensydb.Open(weensydb.Config(o.Config))
		if err != nil || s.mistakes != nil {
			t.Fatal(line, err, s.mistakes)
		}
		value, held := make([]byte, 1<<19), 0
		for db.Set(t.Context(), fmt.Sprint(held), value) == nil {
			held += len(value)
		}
		l := testutil.Listen(t)
		go db.Serve(l)
		conn := testutil.Dial(t, l.Addr().String())
		io.WriteString(conn, "stats\r\ncache_memlimit 100\r\nstats settings\r\nquit\r\n")
		stats, _ := io.ReadAll(conn)
		if text := string(stats); !strings.Contains(text, fmt.Sprintf("limit_maxbytes %d\r", want<<20)) || !strings.Contains(text, "STAT maxbytes 104857600\r") {
			t.Errorf("%s reports other limits:\n%s", line, stats)
		}
		conn.Close()
		db.Close()
		if held > want<<20 || held < (want-3)<<20 {
			t.Errorf("%s holds %d KiB, want almost %d MiB", line, held>>10, want)
		}
	}
}

// TestKnowsMemcachedsFlags tries everything in the help of the installed memcached.
func TestKnowsMemcachedsFlags(t *testing.T) {
	testutil.NeedTools(t, "memcached")
	theirs, err := exec.Command("memcached", "-h").Output()
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`(?m)^(-\w)(?:[, ] +(--[a-z-]+) ?(=?))?|^ +- (\w+):`).FindAllStringSubmatch(strings.ReplaceAll(string(theirs), "--napi_ids", "--napi-ids"), -1)
	if len(found) < 50 {
		t.Fatalf("only %d flags in\n%s", len(found), theirs)
	}
	for _, m := range found {
		s, _ := configure(m[1] + " modern " + m[2] + " modern -o ," + m[4])
		if text := fmt.Sprint(s.mistakes); strings.Contains(text, "unknown") || strings.Contains(text, "ambiguous") {
			t.Errorf("%s: %s", m[0], text)
		}
	}
}

func TestFlagsAreDocumented(t *testing.T) {
	for _, f := range flags {
		name := "--" + f.long
		if f.short != 0 {
			name = "-" + string(f.short)
		}
		if !regexp.MustCompile(" " + name + `[,\s]`).MatchString(help()) {
			t.Errorf("%s is missing from the help", name)
		}
	}
}

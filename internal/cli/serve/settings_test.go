package serve

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"weensydb"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/grammar"
	"weensydb/internal/cli/session"
	"weensydb/internal/server/endpoint"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
)

// serveOnly is the program's grammar without the other commands.
type serveOnly struct {
	Serve   Command          `cmd:""`
	Version kong.VersionFlag `env:"-"`
}

// configure understands a command line of serve as the program does, without
// serving. FILE in an argument stands for a file with the content.
func configure(t *testing.T, args []string, env map[string]string, file string) (*Options, []error) {
	t.Helper()
	path := testutil.TempFile(t, file)
	args = append([]string{"serve"}, args...)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "FILE", path)
	}
	lookup := func(name string) (string, bool) {
		text, ok := env[name]
		return strings.ReplaceAll(text, "FILE", path), ok
	}
	var out bytes.Buffer
	k := grammar.NewParser(new(serveOnly), session.New(nil, &out, &out), "", kong.DefaultEnvars("WEENSYDB"))
	args, mistakes := CheckArguments(k, args)
	ctx, _, err := grammar.Parse(k, args)
	settings, _, wrong := gather(ctx.Selected().Flags, givenFlags(ctx), lookup)
	opts, more := settings.options()
	opts.warn(opts.Config.Memory, usableMemory())
	mistakes = exit.JoinMistakes(mistakes, err, errors.Join(wrong...), errors.Join(more...))
	for i, mistake := range mistakes {
		mistakes[i] = errors.New(strings.ReplaceAll(mistake.Error(), path, "FILE"))
	}
	return opts, mistakes
}

type variables = map[string]string

// TestPrecedence: flag, environment, file, default. Each row sets what the
// settings say in one place more than the row before it.
func TestPrecedence(t *testing.T) {
	const file = "memory = \"1G\"\nweensy = [\"127.0.0.1:1\", \"127.0.0.1:2\"]\ncache = true\nidle-timeout = \"1m\"\nmax-conns = 1\n"
	env := variables{
		"WEENSYDB_CONFIG": "FILE", "WEENSYDB_MEMORY": "2G", "WEENSYDB_WEENSY": "127.0.0.1:3,127.0.0.1:4",
		"WEENSYDB_CACHE": "false", "WEENSYDB_IDLE_TIMEOUT": "2m", "WEENSYDB_MAX_CONNS": "2",
	}
	flags := []string{"--memory=3G", "--weensy", "127.0.0.1:5", "--weensy", "127.0.0.1:6", "--cache", "--idle-timeout", "3m", "--max-conns", "3"}
	type values struct {
		memory   int64
		weensy   []string
		cache    bool
		idle     time.Duration
		maxConns int
	}
	for _, c := range []struct {
		name string
		args []string
		env  variables
		want values
	}{
		{"default", nil, nil, values{defaultMemory(usableMemory()), []string{"127.0.0.1:6162"}, false, 0, 10000}},
		{"file", []string{"--config", "FILE"}, nil, values{1 << 30, []string{"127.0.0.1:1", "127.0.0.1:2"}, true, time.Minute, 1}},
		{"file from the environment", nil, variables{"WEENSYDB_CONFIG": "FILE"}, values{1 << 30, []string{"127.0.0.1:1", "127.0.0.1:2"}, true, time.Minute, 1}},
		{"environment", nil, env, values{2 << 30, []string{"127.0.0.1:3", "127.0.0.1:4"}, false, 2 * time.Minute, 2}},
		{"flag", flags, env, values{3 << 30, []string{"127.0.0.1:5", "127.0.0.1:6"}, true, 3 * time.Minute, 3}},
		{"flag over file", append([]string{"--config=FILE"}, flags...), nil, values{3 << 30, []string{"127.0.0.1:5", "127.0.0.1:6"}, true, 3 * time.Minute, 3}},
		{"flag that says no", []string{"--cache=false", "--weensy", ""}, variables{"WEENSYDB_CACHE": "true"}, values{defaultMemory(usableMemory()), nil, false, 0, 10000}},
		{"empty variables", nil, variables{"WEENSYDB_MEMORY": "", "WEENSYDB_CACHE": "", "WEENSYDB_WEENSY": ""}, values{defaultMemory(usableMemory()), nil, false, 0, 10000}},
	} {
		t.Run(c.name, func(t *testing.T) {
			opts, mistakes := configure(t, c.args, c.env, file)
			if len(mistakes) > 0 {
				t.Fatal(mistakes)
			}
			got := values{opts.Config.Memory, opts.Config.Weensy, opts.Config.Cache, opts.Config.IdleTimeout, opts.Config.MaxConns}
			if !reflect.DeepEqual(got, c.want) {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}

// TestEverySetting: each flag reaches what it is for.
func TestEverySetting(t *testing.T) {
	opts, mistakes := configure(t, []string{
		"--weensy", "unix:/w", "--memcache", "127.0.0.1:1", "--memcache=[::1]:2", "--http", "", "--dir", "d", "--durability", "none",
		"--cache", "--memory", "512MiB", "--max-item-size", "2m", "--threads", "3", "--max-conns", "4", "--max-conns-per-addr", "2", "--idle-timeout", "5s",
		"--request-timeout", "6s", "--write-timeout", "7s", "--drain-timeout", "8s", "--tls-cert", "", "--tls-key=", "--tls-client-ca", "",
		"--auth-file", "", "--allow", "10.0.0.1/8", "--allow", "::1/128", "--insecure",
		"--socket-mode", "0660", "--slow-threshold", "9ms", "--log-format", "json",
		"--ssd", `C:\a:1G`, "--ssd", "b:2M", "--ssd-min-value", "1k", "--ssd-timeout", "10s", "--cache-file", "f", "--evict", "any",
	}, nil, "")
	want := config.Settings{
		Weensy: []string{"unix:/w"}, Memcache: []string{"127.0.0.1:1", "[::1]:2"}, Dir: "d", Durability: weensydb.DurabilityNone,
		Cache: true, Memory: 512 << 20, MaxItemSize: 2 << 20, MaxConns: 4, MaxConnsPerAddr: 2, IdleTimeout: 5 * time.Second,
		RequestTimeout: 6 * time.Second, WriteTimeout: 7 * time.Second, DrainTimeout: 8 * time.Second,
		Allow: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("::1/128")}, Insecure: true,
		SocketMode: 0o660, SlowThreshold: 9 * time.Millisecond, CacheFile: "f", Evict: weensydb.EvictAny, ShortTouches: true,
		SSD: weensydb.SSDConfig{Files: []weensydb.SSDFile{{Path: `C:\a`, Size: 1 << 30}, {Path: "b", Size: 2 << 20}}, MinValue: 1024, Timeout: 10 * time.Second},
	}
	if len(mistakes) > 0 || !reflect.DeepEqual(opts.Config, want) || opts.Threads != 3 || !opts.JSON {
		t.Errorf("%v\ngot  %+v, %d threads\nwant %+v", mistakes, opts.Config, opts.Threads, want)
	}
	if len(opts.Warnings) != 2 {
		t.Errorf("a cache must warn about its directory and durability only: %q", opts.Warnings)
	}
}

func TestRPCDoesNotWidenAccess(t *testing.T) {
	for args, want := range map[string]string{
		"":                                   "on",
		"--rpc=false":                        "off",
		"--http=:1 --insecure":               "withheld",
		"--http=:1 --insecure --rpc":         "on",
		"--http=:1 --insecure --memcache=:2": "on",
		"--http=:1 --auth-file=FILE":         "on",
		"--http=127.0.0.1:1 --weensy= --memcache=unix:/run/db": "withheld",
		"--http=127.0.0.1:1 --memcache=unix:/run/db":           "on",
	} {
		opts, mistakes := configure(t, strings.Fields(args), nil, "a - read *")
		if len(mistakes) > 0 || opts.NoRPC != (want != "on") || slices.Contains(opts.Warnings, RPCWithheld) != (want == "withheld") {
			t.Errorf("%s: NoRPC is %v, want %s; %q, %v", args, opts.NoRPC, want, opts.Warnings, mistakes)
		}
	}
}

func TestHTTPListener(t *testing.T) {
	const standard = "127.0.0.1:6163"
	for _, c := range []struct {
		args     string
		env      variables
		file     string
		want     string
		optional bool
	}{
		{want: standard, optional: true},
		{args: "--cache --pprof", want: standard, optional: true},
		{args: "--memcache=127.0.0.1:11211"},
		{args: "--weensy="},
		{env: variables{"WEENSYDB_WEENSY": ""}},
		{args: "--config=FILE", file: `weensy = ["127.0.0.1:6162"]`},
		{args: "--http="},
		{env: variables{"WEENSYDB_HTTP": ""}},
		{args: "--weensy= --http=" + standard, want: standard, optional: true},
		{args: "--weensy=" + standard + " --http=" + standard, optional: true},
		{args: "--http=127.0.0.1:1", want: "127.0.0.1:1"},
		{args: "--http=:1 --insecure", want: ":1"},
		{args: "--http=:1 --auth-file=FILE", file: "a - read *", want: ":1"},
	} {
		opts, mistakes := configure(t, strings.Fields(c.args), c.env, c.file)
		if len(mistakes) > 0 || opts.HTTP != c.want || opts.httpOptional != c.optional {
			t.Errorf("%+v: got %q, optional %v, %v", c, opts.HTTP, opts.httpOptional, mistakes)
		}
	}
}

type exposedListener struct{ net.Listener }

func (exposedListener) Addr() net.Addr { return &net.TCPAddr{Port: 3} }

func TestPasswordWarnings(t *testing.T) {
	pair := certs.NewCA(t).Issue("server")
	addrs := []string{"127.0.0.1:1", "unix:1", "", "0.0.0.0:2"}
	for args, want := range map[string]int{
		"": 0, "--auth-file=FILE": 1, "--auth-file=FILE --tls-cert=" + pair.CertFile + " --tls-key=" + pair.KeyFile: 0,
	} {
		opts, mistakes := configure(t, testutil.Arguments(args), nil, "a - read *")
		own := []endpoint.Listener{{Listener: exposedListener{}, Options: endpoint.Options{TLS: auth.NoTLS}}}
		if got := opts.passwordWarnings(own); (len(got) == 1) != (args != "") {
			t.Errorf("%q with a notls listener: %q", args, got)
		}
		opts.Config.Memcache = addrs
		if got := opts.passwordWarnings(nil); len(mistakes) > 0 || len(got) != want || want > 0 && !strings.HasPrefix(got[0], "0.0.0.0:2 ") {
			t.Errorf("%q: %q, %v", args, got, mistakes)
		}
	}
}

func TestWarnings(t *testing.T) {
	opts, mistakes := configure(t, nil, nil, "")
	if len(mistakes) > 0 || len(opts.Warnings) > 0 || opts.Config.Durability != weensydb.DurabilityAlways {
		t.Errorf("%v, durability %s, warnings %q", mistakes, opts.Config.Durability, opts.Warnings)
	}
	opts, mistakes = configure(t, []string{"--memory", fmt.Sprint(usableMemory()), "--cache"}, nil, "")
	if len(mistakes) > 0 || len(opts.Warnings) != 1 || !strings.Contains(opts.Warnings[0], "three quarters") {
		t.Errorf("%v, warnings %q", mistakes, opts.Warnings)
	}
}

// TestMistakes lists each mistake alone, in the three places.
func TestMistakes(t *testing.T) {
	for _, c := range clitest.Sample([]struct {
		args []string
		env  variables
		file string
		want string
	}{
		{args: []string{"--memory", "5x"}, want: "--memory 5x: must be a size such as 512MiB or 4G"},
		{env: variables{"WEENSYDB_MEMORY": "-1"}, want: "WEENSYDB_MEMORY=-1: must be a size"},
		{file: "memory = \"9999999999999P\"", want: "FILE: memory = 9999999999999P: must be a size"},
		{args: []string{"--memory", "1M", "--max-item-size", "64k"}, want: "memory limit of 1048576 bytes is below the minimum"},
		{args: []string{"--memory", "512"}, want: "memory limit of 512 bytes is below the minimum of 16 MiB"},
		{args: []string{"--memory", "16G", "--max-item-size", "1G"}, want: "max item size 1073741824 must be between"},
		{args: []string{"--max-item-size", "0"}, want: "--max-item-size 0: must be a size"},
		{args: []string{"--memory", "16m", "--max-item-size", "5m"}, want: "max item size 5242880 exceeds"},
		{args: []string{"--threads", "two"}, want: "--threads two: must be a positive integer"},
		{args: []string{"--max-conns", "0"}, want: "--max-conns 0: must be a positive integer"},
		{args: []string{"--idle-timeout=-1s"}, want: "--idle-timeout -1s: must be a positive duration"},
		{args: []string{"--request-timeout=0"}, want: "--request-timeout 0: must be a positive duration"},
		{args: []string{"--write-timeout", "30"}, want: "--write-timeout 30: must be a duration such as"},
		{args: []string{"--weensy", "6162"}, want: `address "6162" is neither host:port nor unix:/path`},
		{args: []string{"--weensy", "127.0.0.1:x"}, want: `invalid port "x": must be a number from 0 to 65535`},
		{args: []string{"--memcache", "127.0.0.1:65536"}, want: `invalid port "65536": must be a number from 0 to 65535`},
		{args: []string{"--memcache", "0.0.0.0:11211"}, want: "or --insecure"},
		{args: []string{"--memcache", "127.0.0.1:6162"}, want: "given more than once"},
		{args: []string{"--memcache", "", "--weensy", ""}, want: "both disabled"},
		{args: []string{"--http", "8080"}, want: "--http 8080: must be host:port"},
		{args: []string{"--http", "unix:8080"}, want: "--http unix:8080: must be host:port"},
		{args: []string{"--http", ":8080"}, want: "--http :8080: reachable from other machines"},
		{args: []string{"--http", "127.0.0.1:6162"}, want: "another listener has this address"},
		{args: []string{"--metrics-names", "--weensy="}, want: "--metrics-names true: needs an HTTP listener"},
		{args: []string{"--pprof", "--weensy="}, want: "--pprof true: needs an HTTP listener"},
		{env: variables{"WEENSYDB_TLS_CERT": "c.pem"}, want: "TLS needs both"},
		{args: []string{"--tls-key", "k.pem"}, want: "TLS needs both"},
		{args: []string{"--tls-client-ca", "c.pem"}, want: "TLS needs both"},
		{args: []string{"--auth-file", "FILE.missing", "--memcache", ":1", "--http", ":2"}, want: "FILE.missing"},
		{args: []string{"--socket-mode", "0"}, want: "--socket-mode 0: must be octal"},
		{args: []string{"--socket-mode", "1777"}, want: "--socket-mode 1777: must be octal"},
		{args: []string{"--socket-mode", "680"}, want: "--socket-mode 680: must be octal"},
		{file: "socket-mode = 0o660", want: "FILE: socket-mode: must be in quotes"},
		{args: []string{"--log-format", "xml"}, want: "--log-format xml: must be text or json"},
		{args: []string{"--slow-threshold", "0"}, want: "--slow-threshold 0: must be a positive duration"},
		{args: []string{"--dir", ""}, want: "no data directory"},
		{args: []string{"--durability", "sometimes"}, want: "--durability sometimes: must be always, interval or none"},
		{args: []string{"--allow", "10.0.1"}, want: `--allow 10.0.1: invalid network "10.0.1"`},
		{args: []string{"--cache=perhaps"}, want: "--cache perhaps: must be true or false"},
		{env: variables{"WEENSYDB_INSECURE": "perhaps"}, want: "WEENSYDB_INSECURE=perhaps: must be true or false"},
		{args: []string{"--memary", "4G"}, want: "--memary: unknown flag; did you mean --memory?"},
		{args: []string{"--colour", "4G"}, want: "--colour: unknown flag: see"},
		{args: []string{"--memroy", "4G"}, want: "--memroy: unknown flag; did you mean --memory?"},
		{args: []string{"--bogus=4G"}, want: "--bogus: unknown flag"},
		{args: []string{"-x"}, want: "-x: unknown flag: see 'weensydb serve --help'"},
		{args: []string{"--memory"}, want: "--memory: missing value"},
		{args: []string{"now"}, want: "now: unexpected argument: serve accepts only flags"},
		{args: []string{"--config", "FILE.missing"}, want: "--config FILE.missing: open"},
		{file: "memory = ", want: "--config FILE: toml: line 1"},
		{file: "memroy = \"4G\"", want: "FILE: memroy: unknown setting"},
		{file: "config = \"other\"", want: "FILE: config: unknown setting"},
		{file: "[limits]\nmemory = \"4G\"", want: "FILE: limits: unknown setting"},
		{file: "memory = [\"4G\"]", want: "FILE: memory: must be a single value"},
		{file: "memory = 4.5", want: "FILE: memory: 4.5 is not a string, an integer"},
		{file: "allow = [1]", want: "FILE: allow: 1 is not a string"},
	}) {
		if c.file != "" {
			c.args = append(c.args, "--config", "FILE")
		}
		_, mistakes := configure(t, c.args, c.env, c.file)
		if len(mistakes) != 1 || !strings.Contains(mistakes[0].Error(), c.want) {
			t.Errorf("%q %v %q: %q, want one mistake with %q", c.args, c.env, c.file, mistakes, c.want)
		}
	}
}

// TestAllMistakesAtOnce: a command line, an environment and a file with many
// mistakes are told all of them.
func TestAllMistakesAtOnce(t *testing.T) {
	args := []string{
		"--memroy", "4G", "--max-conns", "0", "now", "--weensy", "0.0.0.0:99999", "--cache=perhaps", "--tls-cert", "c.pem",
		"--config", "FILE", "--allow", "10.0.1", "--dir",
	}
	env := variables{"WEENSYDB_MEMORY": "5x", "WEENSYDB_DURABILITY": "never"}
	file := "bogus = 1\nwrite-timeout = \"never\"\nthreads = -1\n"
	want := []string{
		"--memroy", "now:", "--max-conns 0", "port \"99999\"", "or --insecure", "--cache perhaps", "TLS needs both", "--allow", "--dir: missing value",
		"WEENSYDB_MEMORY=5x", "WEENSYDB_DURABILITY=never", "FILE: bogus", "FILE: write-timeout = never", "FILE: threads = -1",
	}
	_, mistakes := configure(t, args, env, file)
	text := errors.Join(mistakes...).Error()
	for _, w := range want {
		if strings.Count(text, w) != 1 {
			t.Errorf("%q is not reported once", w)
		}
	}
	if len(mistakes) != len(want) {
		t.Errorf("%d mistakes, want %d:\n%s", len(mistakes), len(want), text)
	}
}

func TestMemoryDefaults(t *testing.T) {
	if usable := usableMemory(); usable <= 0 {
		t.Errorf("usable memory %d", usable)
	}
	for _, c := range []struct{ usable, want int64 }{{0, 512 << 20}, {4 << 30, 2 << 30}, {10 << 20, 16 << 20}} {
		if got := defaultMemory(c.usable); got != c.want {
			t.Errorf("of %d: %d, want %d", c.usable, got, c.want)
		}
	}
	for usable, want := range map[int64]int64{0: 1068 << 20, 4 << 30: 1068 << 20, 1 << 30: 992 << 20} {
		if got := new(Options).memoryTarget(1<<30, usable); got != want {
			t.Errorf("with %d usable bytes, the target is %d, want %d", usable, got, want)
		}
	}
}

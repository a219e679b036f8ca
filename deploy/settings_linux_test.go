package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"weensydb/internal/testutil"
)

// settingValues has values on both sides of the server's limits.
var settingValues = map[string][]string{
	"memory":           {"16777215", "16777216", "0M", "15.9M", "16Mi", "0.5gb", "4G", "2000000T"},
	"max-item-size":    {"1023", "1k", "2MiB", "2097153", "64M", "512M", "0.6G"},
	"election-timeout": {"0", "49ms", "50ms", "499999us", "0.5s", "3s", "3s1ms", "1m", "1m1s"},
	"lease-reads":      {"true", "false"},
	"request-timeout":  {"0", "0s", "0.0001us", "1d12h", "1h1d", "200000d"},
	"idle-timeout":     {"0", "0s", "1.5d", "9999999h"},
	"slow-threshold":   {"0", "1us"},
	"write-timeout":    {"0h0m", "5s"},
	"max-conns":        {"2147483647", "2147483648"},
	"durability":       {"always", "none"},
	"evict":            {"none", "any"},

	"max-conns-per-user": {"-1", "0", "2147483647", "2147483648"},
	"disable-flush":      {"true", "false"},
}

// compareSettings checks that the chart refuses random settings exactly if the server does.
func compareSettings(t *testing.T, im *image) {
	sh, random := helmShell(t, os.DevNull), rand.New(rand.NewPCG(testutil.Seed(t), 0))
	pick := func(from []string) string { return from[random.IntN(len(from))] }
	modes := map[string][]string{"single": nil, "cache": {"--cache"}, "cluster": {"--cluster=127.0.0.1:1"}}
	// Without a listener, the server reports that and all other errors, and does not start.
	errorsOf := func(flags []string) string {
		args := slices.Concat([]string{"serve", "--weensy=", "--memcache=", "--http="}, flags)
		out, _ := sh.in(t.TempDir()).command(filepath.Join(im.root, "weensydb"), args...).CombinedOutput()
		return string(out)
	}
	for range testutil.Size(15, 30, 600) {
		mode := pick([]string{"single", "cache", "cluster", "cluster"})
		settings := map[string]string{"memory": pick([]string{"16M", "4G"})}
		for range 2 {
			name := pick(slices.Sorted(maps.Keys(settingValues)))
			settings[name] = pick(settingValues[name])
		}
		values, flags := "mode: "+mode+"\nresources: {limits: null}\nsettings:\n", slices.Clone(modes[mode])
		for name, value := range settings {
			values += fmt.Sprintf("  %s: %s\n", name, value)
			flags = append(flags, fmt.Sprintf("--%s=%s", name, value))
		}
		out, err := sh.render(t, "chart", values)
		reported := errorsOf(flags)
		if accepted := reported == errorsOf(modes[mode]); accepted != (err == nil) {
			t.Errorf("the chart and the server disagree about\n%schart: %.300s\nserver: %s", values, out, reported)
		}
	}
}

package serve

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/testutil/clitest"
)

func TestConfigLimits(t *testing.T) {
	dotted := strings.Repeat("a.", maxConfigEntries) + "a = 1"
	for text, ok := range map[string]bool{
		dotted: false,
		strings.Repeat(`"a".`, maxConfigEntries) + "a = 1":      false,
		"a = [[[[[[[[[1]]]]]]]]]":                               false,
		`x = {s = """a"""", ` + dotted + "}":                    false,
		`x = {s = '\', t = "\"#", ` + dotted + "}":              false,
		"# '''\n" + dotted:                                      false,
		strings.Repeat("\n", maxConfigSize+1):                   false,
		"# " + dotted:                                           true,
		"s = '''\n" + dotted + "'''":                            true,
		"allow = [" + strings.Repeat(`"10.0.0.1",`, 1000) + "]": true,
	} {
		if _, err := decodeConfig(clitest.InputFile(t, text)); ok && err != nil || !ok && !strings.Contains(fmt.Sprint(err), "limit") {
			t.Errorf("%.40q: %v", text, err)
		}
	}
}

func TestSettingSpellings(t *testing.T) {
	opts, mistakes := configure(t, strings.Fields("--memory 512Mi --idle-timeout 1d --allow 127.0.0.1 --allow ::1,::ffff:10.0.0.0/104"), nil, "")
	c := opts.Config
	if got := fmt.Sprint(c.Memory>>20, c.IdleTimeout, c.Allow, mistakes); got != "512 24h0m0s [127.0.0.1/32 ::1/128 10.0.0.0/8] []" {
		t.Error(got)
	}
}

func TestConfigEncodings(t *testing.T) {
	for name, encode := range clitest.Encodings {
		if got, err := decodeConfig(clitest.InputFile(t, encode("dir = 'é'\r\n"))); got.content["dir"] != "é" {
			t.Errorf("%s, config: %v, %v", name, got, err)
		}
	}
	if got, err := decodeConfig(clitest.InputFile(t, "# it's\rdir = 'd'\r")); got.content["dir"] != "d" {
		t.Errorf("CR line ends, config: %v, %v", got, err)
	}
}

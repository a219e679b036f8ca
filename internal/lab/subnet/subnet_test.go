package subnet

import (
	"strings"
	"testing"
)

func TestDescribe(t *testing.T) {
	for text, want := range map[string]string{
		"192.168.1.77/26":             "11000000.10101000.00000001.01 001101|192.168.1.64/26|broadcast  192.168.1.127 |62, from 192.168.1.65 to 192.168.1.126|C, |private",
		"128.32.131.9/255.255.252.0":  "128.32.128.0/22|1022, |B, whose default mask is /16|public",
		" 10.1.2.3 ":                  "10.0.0.0/8|16777214, |A, |private",
		"172.31.255.255 / 12":         "172.16.0.0/12|private",
		"0xC0A8014D":                  "address    192.168.1.77 |\nas number  0xC0A8014D\nmask |192.168.1.0/24",
		"0Xc0a8014d/26":               "192.168.1.64/26",
		"0xA000001/0xFFFF0000":        "0x0A000001|10.0.0.0/16",
		"172.32.0.1/12":               "public",
		"172.16.0.1/8":                "extends beyond",
		"127.0.0.1/31":                "2, from 127.0.0.0 to 127.0.0.1|A, |loopback",
		"191.255.0.1/255.255.255.255": "1, from 191.255.0.1 to 191.255.0.1|B, ",
		"223.0.0.1/0.0.0.0":           "4294967294, from 0.0.0.1 to 255.255.255.254|C, ",
		"224.0.0.1/4":                 "0000\nsubnet     224.0.0.0/4\nclass      D, |multicast",
		"255.255.255.255/32":          "E, |broadcast to",
	} {
		p, err := Parse(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		for part := range strings.SplitSeq(want, "|") {
			if got := Describe(p); !strings.Contains(got, part) {
				t.Errorf("%s: no %q in\n%s", text, part, got)
			}
		}
	}
}

func TestParseRejects(t *testing.T) {
	for want, texts := range map[string][]string{
		"must be IPv4":      {"", "/8", "10.0.0/8", "256.0.0.1/8", "010.0.0.1/8", "::1/64", "::ffff:10.0.0.1/8", "localhost", "0x", "0x1C0A8014D", "0xC0A8014G", "0x-1", "0xC0.A8.1.4D", "C0A8014D"},
		"from 0 to 32":      {"10.0.0.1/", "10.0.0.1/33", "10.0.0.1/-1", "10.0.0.1/8/8", "10.0.0.1/255.255", "10.0.0.1/ffff::"},
		"followed by zeros": {"10.0.0.1/255.0.255.0", "10.0.0.1/0.0.0.255"},
		"no default mask":   {"224.0.0.1", "240.0.0.1"},
	} {
		for _, text := range texts {
			if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: %v, want %q", text, err, want)
			}
		}
	}
}

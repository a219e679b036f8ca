package sim

import (
	"strings"
	"testing"
	"time"

	"weensydb/machine"
)

var three = &Scenario{Nodes: []machine.NodeID{"1", "2", "3"}}

// TestParse reads each form, and writes it as it was.
func TestParse(t *testing.T) {
	for _, line := range []string{
		"lose 1->2 REQUEST 1", "delay 1->3 REPLY 2 by 40ms", "repeat 3->1 REPLY 7 by 1.5ms",
		"crash 2 at 12ms", "crash 2 at 12ms for 20ms", "crash 2 after event 7", "crash 2 after step 7", "crash 2 after persist 1 for 1s",
		"crash 2 after send REPLY 3", "crash 2 after notify 1 for 1ms",
		"pause 2 at 0s for 20ms", "cut 1->2 at 3ms for 1s", "cut 1,2<->3 at 3ms", "clog *->3 at 3ms for 1s",
		"drift 3 by -12.5%", "lie 1 at 0s for 20ms",
		"crash 2 after row 14", "pause 2 after row 1 for 3ms", "cut 1<->* after row 9 for 1s",
	} {
		script, err := three.Parse(line)
		if err != nil || len(script) != 1 || script.String() != line+"\n" {
			t.Errorf("%s: %q, %v", line, script, err)
		}
	}
	script, err := three.Parse("# the lesson\n\n lose  1->2 A 1 ; lose 1->3 A 1 # both\r\ncrash 1 at 1h\n")
	if want := "lose 1->2 A 1\nlose 1->3 A 1\ncrash 1 at 1h0m0s\n"; err != nil || script.String() != want {
		t.Errorf("%q, %v", script, err)
	}
}

// TestParseErrors: an error says where and what.
func TestParseErrors(t *testing.T) {
	for text, want := range map[string]string{
		"\nexplode 2":                                   "line 2: explode 2: unknown fault: expected lose,",
		"lose 1->2 REQUEST":                             "COUNT is missing (lose LINK KIND COUNT)",
		"lose 1->2 REQUEST 0":                           `"0" is not a number from 1`,
		"lose 1->2 REQUEST 99999999999999999999":        "is not a number from 1",
		"lose 1 REQUEST 1":                              `unknown node ""`,
		"lose 1->4 REQUEST 1":                           `unknown node "4": the nodes are [1 2 3]`,
		"lose 1->2,3 REQUEST 1":                         `"2,3" is more than one node`,
		"lose 1->2 REQUEST 1 2":                         `unexpected "2"`,
		"delay 1->2 A 1 after 5ms":                      `found "after", expected "by"`,
		"delay 1->2 A 1 by 5":                           `"5" is not a duration`,
		"crash 2":                                       "is missing (crash NODE at MOMENT [for LENGTH])",
		"crash 2 at -5ms":                               "is not a duration",
		"crash 2 at 25h":                                "is not a duration",
		"crash 2 at 5ms for":                            "LENGTH is missing",
		"crash 2 at 5ms for 0s":                         "is not a positive duration",
		"crash 2 after lunch 1":                         `"lunch" is not one of step, persist, send, notify`,
		"cut 1<->* at 5ms during 1s":                    `found "during", expected "for"`,
		"crash 2 after row 0":                           `"0" is not a number from 1`,
		"drift 1 by 100%":                               "is not a percentage",
		"drift 1 by NaN%":                               "is not a percentage",
		"crash " + strings.Repeat("1", 2000):            "longer than 1024 bytes",
		strings.Repeat("crash 1 at 1ms\n", maxFaults+1): "line 10001: more than 10000 faults",
	} {
		if script, err := three.Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %.100v, %v; want %q", text, script, err, want)
		}
	}
}

// FuzzParse: what is accepted is written as text that means the same, and can be played.
func FuzzParse(f *testing.F) {
	f.Add("seed 3\nlose ann->server ADD 1; crash ben after send ADD 2 for 3ms\ncut *<->ann at 1ms for 5ms")
	f.Add("clog server->* at 0s\npause ben at 24h for 24h\nlie ben at 0s\ndrift ann by 1e-3%\nrepeat ann->server ADD 1 by 24h")
	f.Fuzz(func(t *testing.T, text string) {
		s := counting(sound, Model{})
		if script, err := s.Parse(text); err == nil {
			again, err := s.Parse(script.String())
			if err != nil || again.String() != script.String() {
				t.Fatalf("%q, then %q, %v", script, again, err)
			}
		}
		s.Invariants = s.Invariants[:1]
		s.End = 50 * time.Millisecond
		if failure, _ := s.Replay(text); failure != nil && !strings.Contains(text, "lie") {
			t.Fatal(failure)
		}
	})
}

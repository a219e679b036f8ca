package course

import (
	"strings"
	"testing"
)

func TestTerms(t *testing.T) {
	taken := map[string]bool{}
	for _, term := range Terms() {
		if !strings.HasSuffix(term.Definition, ".") || strings.Count(term.Definition, ". ") > 1 {
			t.Errorf("%s: the definition is not one or two sentences", term.Names[0])
		}
		for _, name := range term.Names {
			if taken[key(name)] {
				t.Errorf("%s is listed twice", name)
			}
			taken[key(name)] = true
		}
		if Lookup(strings.ToUpper(term.Names[0])) != term {
			t.Errorf("%s is not found", term.Names[0])
		}
	}
}

func TestSearch(t *testing.T) {
	for query, want := range map[string]string{
		"2pc": "two-phase commit", "Two Phase Commit protocol": "two-phase commit", "vote_req": "VOTE-REQ", "toctou": "TOCTTOU",
		"marshaling": "marshalling", "serialisation": "marshalling", "micro-kernels": "microkernel", "csma cd": "CSMA/CD",
		"the General’s Paradox": "two generals", "mutexes": "mutex", "nat": "NAT", "idl": "IDL", "tcp socket": "TCP",
		"philos": "dining philosophers", "dijkstra": "dining philosophers", // part of a name, and of a definition
		"paxso": "Paxos", "tpc": "TCP", "semafore": "semaphore", "microkernal": "microkernel", "dedlock": "deadlock",
		"banana": "", "xyz": "", "pizza": "", "kubernetes": "", "hello": "", "?": "", "\xff": "", strings.Repeat("a ", maxQuery): "",
	} {
		got := ""
		if found := Search(query); len(found) > 0 {
			got = found[0].Names[0]
		}
		if got != want {
			t.Errorf("%.40q finds %q, want %q", query, got, want)
		}
	}
	if n := len(Search("")); n != len(Terms()) {
		t.Errorf("an empty query finds %d terms", n)
	}
}

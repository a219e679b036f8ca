package course

import (
	"os"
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
		"the General’s Paradox": "two generals", "mutexes": "mutex", "nat": "NAT", "idl": "IDL", "tcp paxos": "TCP",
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

// TestVocabulary looks up the terms of a course on these subjects, as a student would type them.
func TestVocabulary(t *testing.T) {
	list, err := os.ReadFile("testdata/vocabulary.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(list)) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		for name := range strings.SplitSeq(line, "; ") {
			if Lookup(name) == nil {
				t.Errorf("%q is not in the glossary", name)
			}
		}
	}
}

// TestOwnEntries: a name that is easily taken for a related one is the title of its entry.
func TestOwnEntries(t *testing.T) {
	const names = "CORBA, DCOM, RMI, gRPC, RPC, NFS, WAIT, BFT, PBFT, memcached, HTTP, polling, process, address space, " +
		"resource exhaustion, thread pool, logical clock, cache, mmap, COMMIT, ABORT, broadcast, packet loss, access control, get"
	for name := range strings.SplitSeq(names, ", ") {
		if term := Lookup(name); term == nil || term.Names[0] != name {
			t.Errorf("%s finds %v", name, term)
		}
	}
}

func TestSuggest(t *testing.T) {
	for query, want := range map[string]string{
		"paxso": "Paxos", "semafore": "semaphore", "raft log": "raft, log", "dining": "dining philosophers",
		"endianess": "endianness", // the name that matches, not the title of its entry
		"geta":      "", "dijkstra": "", "banana split": "", "tea set": "", "": "", "?": "", strings.Repeat("tcp ", maxQuery): "",
	} {
		if got := strings.Join(Suggest(query), ", "); got != want {
			t.Errorf("%.40q suggests %q, want %q", query, got, want)
		}
	}
}

package kv

import (
	"slices"
	"strings"

	"weensydb/internal/cli/grammar"
)

// queuedVerbs are the names of queuedCommands.
var queuedVerbs = strings.Fields("get set add delete exch cas incr decr touch ttl send fence ack")

// onlyQueues reports whether, in a transaction, a line prints nothing itself and uses the prompt's server.
func onlyQueues(line string) bool {
	words, err := splitWords(line)
	if err != nil || len(words) == 0 || !slices.Contains(queuedVerbs, words[0]) {
		return false
	}
	for _, word := range words {
		if word == "--" {
			break
		}
		name, _, _ := strings.Cut(word, "=")
		if grammar.IsFlag(word) && !slices.Contains([]string{"--ttl", "--delay", "--json", "--timeout"}, name) {
			return false
		}
	}
	return true
}

// doOrDefer is do for a script. The lines of a transaction share round trips, because the server limits
// its duration.
func (p *prompt) doOrDefer(line string) (quit bool) {
	conn := p.session.Transacting()
	if conn == nil || !onlyQueues(line) {
		p.flush()
		return p.do(line)
	}
	p.deferred = append(p.deferred, line)
	due := conn.Defer(func() error { return p.execute(line) })
	if due {
		p.flush()
	}
	return false
}

// flush sends the deferred lines, and reports their results.
func (p *prompt) flush() {
	if len(p.deferred) == 0 {
		return
	}
	results := p.session.Transacting().Flush()
	for _, err := range results {
		p.report(err)
	}
	for _, line := range p.deferred[len(results):] {
		p.do(line) // reports the lost transaction
	}
	p.deferred = nil
}

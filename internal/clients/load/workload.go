package load

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// The values of Config.Workload.
const (
	sessions = "sessions"
	counters = "counters"
	jobs     = "jobs"
	retries  = "retries"
)

// A workload is what an application changes in the grammar of a protocol.
type workload struct {
	set, get string // empty: the workload stores no keys in advance
	script   []step
	greeting greeting
}

// workloads are by name and protocol. A session lasts 30 minutes, and a counter or the lease of
// a job a minute.
var workloads = map[string]map[Protocol]workload{
	sessions: {
		Classic: {set: "set %k 0 1800 %n\r\n%r\r\n", get: "gat 1800 %k\r\n"},
		Meta:    {set: "ms %k %n T1800\r\n%r\r\n", get: "mg %k v T1800\r\n"},
		Redis:   {set: resp("SET", "%k", "%r", "EX", "1800"), get: resp("GETEX", "%k", "EX", "1800")},
	},
	counters: {Classic: metaCounter, Meta: metaCounter, Redis: redisCounter},
	jobs:     {Classic: mailboxJob, Meta: mailboxJob, Redis: streamJob},
	retries:  {Classic: mailboxRetry, Meta: mailboxRetry, Redis: sortedSetRetry},
}

var metaCounter = workload{script: []step{
	{request: parse("ma %K N60 J1 v\r\n"), lines: []pattern{{"VA ", positive}, {"", positive}}},
}}

// redisCounter is cheaper than a transaction or a Lua script. Only an EXPIRE that takes effect is logged.
var redisCounter = workload{script: []step{{
	request:  parse(resp("INCR", "%K") + resp("EXPIRE", "%K", "60", "NX")),
	lines:    []pattern{{":", positive}, {":", boolean}},
	separate: true,
}}}

// queue is shared by all connections. Each takes a job only after it has sent one, so none finds it empty.
const queue = "bench-jobs"

var mailboxJob = workload{script: []step{
	{request: parse("send " + queue + " %n\r\n%j\r\n"), lines: []pattern{{"SENT #", positive}}},
	{request: parse("take " + queue + " 60000\r\n"), lines: []pattern{{"MESSAGE " + queue + " ", message}}},
	{request: parse("ack " + queue + " %f\r\n"), lines: []pattern{{text: "ACKED"}}},
}}

// streamJob trims the stream, because XACK removes no entry, and each rewrite of the log would copy them all.
var streamJob = workload{
	greeting: greeting{resp("XGROUP", "CREATE", queue, "g", "0", "MKSTREAM"), []string{"+OK", "-BUSYGROUP"}},
	script: []step{{
		request: parse(resp("XADD", queue, "MAXLEN", "~", fmt.Sprint(maxJobs), "*", "j", "%j")),
		lines:   []pattern{{"$", positive}, {"", entryID}},
	}, {
		request: parse(resp("XREADGROUP", "GROUP", "g", "w", "COUNT", "1", "STREAMS", queue, ">")),
		lines: []pattern{
			{text: "*1"}, {text: "*2"}, {"$", positive}, {text: queue},
			{text: "*1"}, {text: "*2"}, {"$", positive}, {"", entryID},
			{text: "*2"}, {text: "$1"}, {text: "j"}, {"$", body},
		},
	}, {
		request: parse(resp("XACK", queue, "g", "%f")),
		lines:   []pattern{{text: ":1"}},
	}},
}

// maxJobs limits the jobs in flight, so that none is trimmed before it is taken.
const maxJobs = 20_000

// timeDigits is the length of a Unix time in ms, until the year 2286.
const timeDigits = "13"

// resp returns the template of a Redis command, whose words are literal, one mark or a labeled job.
func resp(words ...string) string {
	lengths := map[string]string{
		"%k": "%l", "%K": "%l", "%r": "%n", "%j": "%n", "%f": "%F",
		"%t": timeDigits, "%d": timeDigits, "%e": timeDigits, newJob: "%L", claimedJob: "%L",
	}
	command := fmt.Sprintf("*%d\r\n", len(words))
	for _, word := range words {
		length, isMark := lengths[word]
		if !isMark {
			length = fmt.Sprint(len(word))
		}
		command += "$" + length + lineEnd + word + lineEnd
	}
	return command
}

func (c *Config) validateWorkload() error {
	switch {
	case c.Workload == "":
		return nil
	case workloads[c.Workload] == nil:
		return fmt.Errorf("workload %q: must be %s, %s, %s or %s", c.Workload, sessions, counters, jobs, retries)
	case c.Page > 1 || c.Transaction > 0 || c.Locks:
		return errors.New("workload cannot be combined with page, transaction or locks")
	case c.Workload == jobs && c.Connections*c.Pipeline > maxJobs:
		return fmt.Errorf("connections and pipeline: more than %d jobs would be in flight", maxJobs)
	}
	return nil
}

// needsKeys reports whether the load reads keys that it does not create.
func (c *Config) needsKeys() bool {
	return !slices.Contains([]string{counters, jobs, retries}, c.Workload)
}

// grammar returns that of the load in a protocol.
func (c *Config) grammar(p Protocol) (*grammar, error) {
	plain := grammars[p]
	if plain == nil {
		return nil, fmt.Errorf("protocol %q: must be one of %v", p, slices.Sorted(maps.Keys(grammars)))
	}
	if c.Workload == "" {
		return plain, plain.can(c)
	}
	w, supported := workloads[c.Workload][p]
	if p == Weensy { // the dialect has no expiry
		plain = grammars[Classic]
		w, supported = workloads[c.Workload][Classic]
		w.greeting = greeting{"protocol memcache\r\n", []string{"OK"}}
	}
	if !supported {
		return nil, fmt.Errorf("%w: %s in the %s protocol", ErrUnsupported, c.Workload, p)
	}
	g := *plain
	g.set, g.get = parse(w.set), parse(w.get)
	g.script, g.greeting = w.script, w.greeting
	return &g, nil
}

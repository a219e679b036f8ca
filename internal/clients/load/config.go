package load

import (
	"errors"
	"fmt"
	"math"
	"time"
)

// A Config says what is asked for. Sizes are in bytes: "100", "10-1000" (any
// between the two), or "etc", as in the ETC pool of Facebook's memcached.
type Config struct {
	Connections int     `json:"connections"` // clients at a time
	Pipeline    int     `json:"pipeline"`    // operations that a client sends before it waits
	Threads     int     `json:"threads"`     // of the generator, which the connections are spread over
	Rate        float64 `json:"rate"`        // operations per second that are due; 0: as many as the server answers
	Keys        int     `json:"keys"`        // how many there are
	Zipf        float64 `json:"zipf"`        // exponent of their popularity; 0: all are asked for alike
	KeySize     string  `json:"key_size"`
	ValueSize   string  `json:"value_size"`
	Reads       float64 `json:"reads"`       // share of operations that read; the others set
	Page        int     `json:"page"`        // keys that a read asks for at once
	Transaction int     `json:"transaction"` // keys of a transaction; 0: no transactions
	Locks       bool    `json:"locks"`       // instead of all that, take locks and release them
	Seed        uint64  `json:"seed"`        // of everything that is random

	// Workload, unless empty, replaces the reads and sets, and Reads is ignored. An operation of "sessions"
	// reads an incompressible value and extends its expiry. One of "counters" increments a counter, which it
	// creates with an expiry if necessary. One of "jobs" sends a message, takes one and acknowledges it.
	// One of "retries" is a job that is released with a delay of 10 ms once, before it is acknowledged.
	Workload string `json:"workload,omitempty"`

	Patience time.Duration `json:"-"` // how long a reply may take before the server counts as hung
}

// DefaultConfig is the load that people compare key-value servers with: nine
// reads to one set, small values, fifty clients.
func DefaultConfig() Config {
	return Config{
		Connections: 50, Pipeline: 1, Threads: 1,
		Keys: 100_000, KeySize: "16", ValueSize: "100",
		Reads: 0.9, Page: 1, Seed: 1, Patience: 10 * time.Second,
	}
}

// Bounds of a Config.
const (
	maxConnections = 1_000_000
	maxPipeline    = 10_000
	maxPage        = 10_000
	maxThreads     = 1024
	maxKeys        = 1 << 40
	maxRate        = 1e9
	maxBatch       = 1 << 30 // bytes that a connection may send, or get, at once
)

// Validate reports every mistake, joined, each naming the field.
func (c *Config) Validate() error {
	var mistakes []error
	within := func(name string, n, low, high float64) {
		if !(low <= n && n <= high) { // also false for NaN
			mistakes = append(mistakes, fmt.Errorf("%s %v: must be from %v to %v", name, n, low, high))
		}
	}
	within("connections", float64(c.Connections), 1, maxConnections)
	within("pipeline", float64(c.Pipeline), 1, maxPipeline)
	within("threads", float64(c.Threads), 1, maxThreads)
	within("rate", c.Rate, 0, maxRate)
	within("keys", float64(c.Keys), 1, maxKeys)
	within("zipf", c.Zipf, 0, 10)
	within("reads", c.Reads, 0, 1)
	within("page", float64(c.Page), 1, maxPage)
	within("transaction", float64(c.Transaction), 0, maxPage)
	_, err := newKeySizes(c.KeySize, c.Keys)
	mistakes = append(mistakes, err)
	values, err := newValueSizes(c.ValueSize)
	mistakes = append(mistakes, err)
	mistakes = append(mistakes, c.validateWorkload())
	if c.Threads > c.Connections {
		mistakes = append(mistakes, fmt.Errorf("threads %d: more than the %d connections", c.Threads, c.Connections))
	}
	if c.Page > 1 && c.Transaction > 0 {
		mistakes = append(mistakes, errors.New("page and transaction cannot be combined: a transaction reads its keys one by one"))
	}
	if c.Patience <= 0 {
		mistakes = append(mistakes, fmt.Errorf("patience %v: the timeout must be positive", c.Patience))
	}
	if size := float64(c.Pipeline) * float64(max(c.Page, c.Transaction)) * float64(values.mean); size > maxBatch {
		mistakes = append(mistakes, fmt.Errorf("pipeline, page and value size: a connection would have %.0f MiB in flight, more than %d", size/(1<<20), maxBatch>>20))
	}
	return errors.Join(mistakes...)
}

// interval is the time between two operations of a thread, in ns; 0: none.
func (c *Config) interval() float64 {
	if c.Rate == 0 {
		return 0
	}
	return math.Max(1, float64(c.Threads)*1e9/c.Rate)
}

//go:build linux

package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weensydb/internal/base/chans"
)

const (
	observeInterval = time.Second
	observeTimeout  = 2 * time.Second
)

// observe polls what WeensyDB nodes report about a slow one. The returned function stops that, and returns
// the conditions that the first healthy node has named, the slow node's answers to /readyz, and how many
// healthy nodes were ready.
func observe(ctx context.Context, slow *node, healthy []*node) (finish func() []string) {
	ctx, cancel := context.WithCancel(ctx)
	var polling sync.WaitGroup
	poll := func(f func()) {
		polling.Go(func() {
			for f(); chans.Sleep(ctx, observeInterval); {
				f()
			}
		})
	}
	var conditions, answers []string
	var ready []int
	poll(func() {
		for _, c := range conditionsAt(healthy[0]) {
			if !slices.Contains(conditions, c) {
				conditions = append(conditions, c)
			}
		}
	})
	poll(func() { answers = append(answers, readiness(slow)) })
	poll(func() {
		sum := 0
		for _, n := range healthy {
			sum += count(readiness(n) == "200")
		}
		ready = append(ready, sum)
	})
	return func() []string {
		cancel()
		polling.Wait()
		return []string{
			cmp.Or(strings.Join(conditions, ", "), "healthy"),
			strings.Join(slices.Compact(answers), ", "),
			fmt.Sprintf("%d and %d of %d", slices.Min(ready), ready[len(ready)-1], len(healthy)),
		}
	}
}

const noAnswer = "no answer"

// readiness returns the status code of /readyz.
func readiness(n *node) string {
	client := http.Client{Timeout: observeTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	reply, err := client.Get("http://" + n.http + "/readyz")
	if err != nil {
		return noAnswer
	}
	reply.Body.Close()
	return strconv.Itoa(reply.StatusCode)
}

func conditionsAt(n *node) []string {
	conn, err := net.DialTimeout("tcp", n.client, observeTimeout)
	if err != nil {
		return []string{noAnswer}
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(observeTimeout))
	io.WriteString(conn, "stats health\r\n") // after an error, the reply is missing
	return readConditions(conn)
}

// readConditions returns the conditions in a reply to "stats health", each with its place.
func readConditions(reply io.Reader) (conditions []string) {
	for lines := bufio.NewScanner(reply); lines.Scan(); {
		if lines.Text() == "END" {
			return conditions
		}
		_, stat, _ := strings.Cut(lines.Text(), ":")
		switch field, value, _ := strings.Cut(stat, " "); {
		case field == "name":
			conditions = append(conditions, "`"+value+"`")
		case field == "where" && len(conditions) > 0:
			conditions[len(conditions)-1] += " (" + value + ")"
		}
	}
	return append(conditions, noAnswer)
}

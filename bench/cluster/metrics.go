//go:build linux

package main

import (
	"bufio"
	"bytes"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// metrics are those of a WeensyDB process, by name and labels, without the common prefix.
type metrics map[string]float64

// Compression would cost a node more than the metrics do.
var metricsClient = http.Client{Timeout: replyPatience, Transport: &http.Transport{DisableCompression: true}}

func metricsOf(n *node) (metrics, error) {
	reply, err := metricsClient.Get("http://" + n.http + "/metrics")
	if err != nil {
		return nil, err
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("metrics of %s: %s", n.name, reply.Status)
	}
	m := metrics{}
	lines := bufio.NewScanner(reply.Body)
	for lines.Scan() {
		sample, found := bytes.CutPrefix(lines.Bytes(), []byte("weensydb_"))
		if !found {
			continue
		}
		name, value, _ := strings.Cut(string(sample), " ")
		if number, err := strconv.ParseFloat(value, 64); err == nil {
			m[name] = number
		}
	}
	return m, lines.Err()
}

// checkReady costs a node far less than metricsOf.
func checkReady(n *node) error {
	reply, err := metricsClient.Head("http://" + n.http + "/readyz")
	if err != nil {
		return err
	}
	reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		return fmt.Errorf("%s is not ready: %s", n.name, reply.Status)
	}
	return nil
}

func (m metrics) hasRole(role string) bool { return m[`cluster_role{role="`+role+`"}`] == 1 }

// weensyItems counts the items of a ready voter or single server.
var weensyItems itemCounter = func(n *node) (int, error) {
	m, err := metricsOf(n)
	if err == nil && (m["ready"] == 0 || m.hasRole("learner")) {
		return 0, fmt.Errorf("%s is not a ready voter", n.name)
	}
	return int(m["items"]), err
}

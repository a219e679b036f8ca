package repository

import (
	"regexp"
	"strings"
	"testing"
)

var (
	listedScenario = regexp.MustCompile(`(?m)^  ([a-z-]+)/([a-z0-9-]+) `)
	scenarioName   = regexp.MustCompile("`([a-z-]+/[a-z0-9-]+|[a-z]+(?:-[a-z]+)+)`")
)

// checkScenarios compares the laboratory's page with the output of "weensydb lab". The topic table
// must have a command for every topic, which TestCourse runs. In the page,
// code that looks like a scenario's full or short name must be one.
func checkScenarios(list, table, page string) (faults []string) {
	known := map[string]bool{}
	for _, s := range listedScenario.FindAllStringSubmatch(list, -1) {
		topic, name := s[1], s[2]
		if !known[topic] && !strings.Contains(table, "`lab run "+topic+"/") {
			faults = append(faults, "the topic table lacks "+topic)
		}
		known[topic], known[name], known[topic+"/"+name] = true, true, true
	}
	for _, s := range scenarioName.FindAllStringSubmatch(page, -1) {
		if name := s[1]; !known[name] && name != "sync/atomic" { // a Go package
			faults = append(faults, "there is no scenario "+name)
		}
	}
	return faults
}

func topicTable() string {
	return section(string(mustRead(repository, "docs/laboratory.md")), "Topics")
}

func TestLaboratoryScenarios(t *testing.T) {
	t.Parallel()
	page := string(mustRead(repository, "docs/laboratory.md"))
	wantFault(t, checkScenarios(runProgram(t, "lab"), topicTable(), page), "")
}

func TestLaboratoryScenariosCatches(t *testing.T) {
	const list = "Bully\n  bully/best-case  green  a line\n"
	wantFault(t, checkScenarios(list, "`lab run bully/best-case`", "`bully/best-case`, `best-case`, `--flag-name`"), "")
	wantFault(t, checkScenarios(list, "`raft`", ""), "lacks bully")
	wantFault(t, checkScenarios(list, "`lab run bully/best-case`", "`bully/good-case`"), "no scenario bully/good-case")
	wantFault(t, checkScenarios(list, "`lab run bully/best-case`", "`good-case`"), "no scenario good-case")
}

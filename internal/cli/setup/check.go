package setup

import (
	"cmp"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/session"
)

type checkCommand struct {
	Dir  string        `arg:"" name:"DIR" help:"The directory that holds the description, cluster.toml."`
	Wait time.Duration `env:"-" placeholder:"D" default:"15s" help:"How long to wait while a difference may end by itself."`
	listing.Format
}

// Help returns the detailed help text.
func (*checkCommand) Help() string {
	return `Lists each difference with the command that resolves it, in the order in which to run them, and changes ` +
		`nothing. It asks the nodes on ports 6163 and 6164, with the credentials in DIR/secrets, and reads the files ` +
		`of this machine. It names the machines that it could not check. For load, disks and other problems that ` +
		`do not concern the description, use 'weensydb health'.

With --json, it prints an object with agrees, differences and unchecked. A difference has name, where, summary, and ` +
		`a command or advice. During a replacement of the secrets, there is also next_rotation_step.

Exit codes: 0 all that was checked agrees, which includes every node; 1 there is a difference; 2 usage error.`
}

// checkPause is the time between the rounds of a check that waits.
const checkPause = 500 * time.Millisecond

func (c *checkCommand) Run(s *session.Session) error {
	if c.Wait < 0 {
		return exit.Misused("--wait %v: the duration must not be negative", c.Wait)
	}
	d, err := describedIn(c.Dir)
	if err != nil {
		return err
	}
	began := time.Now()
	p, err := newPlan(c.Dir, d, began, generateOptions{})
	if err != nil {
		return err
	}
	if p.secrets.created {
		return exit.Misused("%s has no CA: put your copy of that directory there, or run 'weensydb setup generate' if "+
			"the cluster is new", p.secrets.dir)
	}
	found := compare(p, observe(p), thisMachine())
	for found.maySettle() && time.Since(began) < c.Wait {
		time.Sleep(checkPause)
		found = compare(p, observe(p), thisMachine())
	}
	if c.JSON {
		err = found.printJSON(s)
	} else {
		err = found.text().print(s)
	}
	if err == nil && !found.Agrees {
		return &exit.Failure{Code: exit.CodeRefused}
	}
	return err
}

// A comparison is the result of one round of a check.
type comparison struct {
	Agrees      bool         `json:"agrees"`
	Differences []difference `json:"differences"`
	Unchecked   []unchecked  `json:"unchecked"`
	NextStep    string       `json:"next_rotation_step,omitempty"` // while the old secrets still work

	plan *plan
}

// A difference has a Command, or Advice where the operator has to choose.
type difference struct {
	Name    string `json:"name"`
	Where   string `json:"where,omitempty"` // a machine, or a shard
	Summary string `json:"summary"`
	Command string `json:"command,omitempty"`
	Advice  string `json:"advice,omitempty"`

	settles bool // it may end by itself
}

type unchecked struct {
	Machine string `json:"machine"`
	Reason  string `json:"reason"`
}

// compare applies all rules. A restart comes late, because it needs a cluster that tolerates a failure.
func compare(p *plan, seen *observation, local *machine) *comparison {
	c := &comparison{Differences: []difference{}, Unchecked: []unchecked{}, plan: p}
	c.compareDirectory()
	c.compareQuotas(seen)
	c.compareOtherMachines(local)
	for _, n := range seen.nodes {
		c.compareNode(n)
	}
	if p.isCluster() {
		c.compareCluster(seen)
	}
	c.suspectUnchecked()
	for _, n := range seen.nodes {
		c.compareStart(n)
	}
	c.compareArchive(seen)
	c.Agrees = len(c.Differences) == 0
	if isRotating(p.secrets.rotation) {
		c.NextStep = stepAfter(p.secrets.rotation)
	}
	return c
}

// add keeps only the first of a machine's differences that have the same command.
func (c *comparison) add(d difference) {
	isSame := func(other difference) bool {
		return d.Command != "" && other.Command == d.Command && other.Where == d.Where
	}
	if !slices.ContainsFunc(c.Differences, isSame) {
		c.Differences = append(c.Differences, d)
	}
}

func (c *comparison) has(name string) bool {
	return slices.ContainsFunc(c.Differences, func(d difference) bool { return d.Name == name })
}

// maySettle is false while the bundles are out of date, because no machine can have the right one.
func (c *comparison) maySettle() bool {
	return !c.has("not_generated") && slices.ContainsFunc(c.Differences, func(d difference) bool { return d.settles })
}

func (c *comparison) generateCommand(flags ...string) string {
	return textio.ShellJoin(append([]string{"weensydb", "setup", "generate", c.plan.dir}, flags...)...)
}

func (c *comparison) installCommand(machine string) string {
	bundle := textio.ShellJoin(filepath.Join(c.plan.out.path, machine))
	command := "ssh " + machine + " weensydb setup install - <" + bundle
	if runtime.GOOS == "windows" { // PowerShell cannot redirect standard input
		return textio.ShellJoin("cmd", "/c", command)
	}
	return command
}

// compareDirectory finds what 'setup generate' would do or refuse.
func (c *comparison) compareDirectory() {
	p, s := c.plan, c.plan.secrets
	for _, refusal := range exit.JoinMistakes(nil, p.checkShards(nil)) {
		c.add(difference{Name: "data_left_behind", Summary: refusal.Error(), Advice: "Correct the description, or confirm it."})
	}
	switch {
	case s.renewed:
		summary := fmt.Sprintf("The certificates expire within %d days.", renewalPeriod/day)
		c.add(difference{Name: "certificates_expire", Summary: summary, Command: c.generateCommand("--renew")})
	case len(s.changes)+len(p.out.changes) > 0:
		summary := "The bundles do not have the latest changes of the description or the secrets."
		c.add(difference{Name: "not_generated", Summary: summary, Command: c.generateCommand()})
	}
	if s.ca.cert.NotAfter.Sub(p.now) < renewalPeriod && !isRotating(s.rotation) {
		summary := "The CA expires on " + s.ca.cert.NotAfter.Format(time.DateOnly) + ", and so do all certificates."
		c.add(difference{Name: "ca_expires", Summary: summary, Command: c.generateCommand("--rotate", addStep)})
	}
}

func (c *comparison) printJSON(s *session.Session) error {
	encoder := textio.NewJSONEncoder(s.Stdout)
	encoder.SetIndent("", "  ")
	return encoder.Encode(c)
}

func (c *comparison) text() *report {
	r := new(report)
	for _, d := range c.Differences {
		r.say("%s", strings.TrimPrefix(d.Where+": "+d.Summary, ": "))
		r.say("  %s", cmp.Or(d.Command, d.Advice))
		if d.Command != "" && d.Advice != "" {
			r.say("  %s", d.Advice)
		}
	}
	var reasons []string
	machines := map[string][]string{}
	for _, u := range c.Unchecked {
		if machines[u.Reason] == nil {
			reasons = append(reasons, u.Reason)
		}
		machines[u.Reason] = append(machines[u.Reason], u.Machine)
	}
	for _, reason := range reasons {
		r.say("not checked (%s): %s", reason, strings.Join(machines[reason], " "))
	}
	if c.Agrees {
		r.say("no differences")
		c.plan.secrets.describeRotation(r)
	} else {
		r.say("%s", textio.Plural(int64(len(c.Differences)), "difference", "differences"))
	}
	return r
}

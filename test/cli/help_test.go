package cli

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cli"
	"weensydb/internal/cli/coordinate"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/grammar"
	"weensydb/internal/clients/load"
	"weensydb/internal/testutil/clitest"
)

func TestHelp(t *testing.T) {
	for _, c := range clitest.Sample([]struct {
		args []string
		want []string
	}{
		{nil, []string{"Exit codes", "serve", "completion"}},
		{[]string{"--help"}, []string{"Exit codes"}},
		{[]string{"help"}, []string{"Exit codes"}},
		{[]string{"help", "lab", "run"}, []string{"weensydb lab run <NAME>"}},
		{[]string{"serve", "--help"}, []string{"Default: 127.0.0.1:6162.", "[$WEENSYDB_MAX_ITEM_SIZE]", "Flags override environment variables"}},
		{[]string{"get", "--help"}, []string{"<KEY>", "Default: 127.0.0.1:6162", "Default: 10s", "[$WEENSYDB_SERVER]"}},
		{[]string{"take", "--help"}, []string{"[flags] -- COMMAND ARG..."}},
		{[]string{"keys", "--help"}, []string{"Default: 127.0.0.1:6162"}},
		{[]string{"archive", "run", "--help"}, []string{"[$WEENSYDB_S3_INSTANCE_ROLE]"}},
		{[]string{"--version"}, []string{"0."}},
	}) {
		o := clitest.Invoke(t, "", c.args...)
		words := strings.Join(strings.Fields(o.Stdout), " ") // however it is wrapped
		for _, want := range c.want {
			if o.Code != exit.CodeOK || !strings.Contains(words, want) {
				t.Errorf("%q: exit code %d, %q is not in\n%s%s", c.args, o.Code, want, o.Stdout, o.Stderr)
			}
		}
	}
}

// listedCommand matches the name of a command in a list of the help.
var listedCommand = regexp.MustCompile(`(?m)^  ([a-z]+(?: [a-z]+)*)  +[A-Z]`)

func listedCommands(help string) (names []string) {
	for _, match := range listedCommand.FindAllStringSubmatch(help, -1) {
		names = append(names, match[1])
	}
	return names
}

func TestOverviewLayout(t *testing.T) {
	const maxColumns = 80
	t.Setenv("COLUMNS", strconv.Itoa(maxColumns))
	help := clitest.Succeed(t, "", "--help")
	for line := range strings.SplitSeq(help, "\n") {
		if len(line) > maxColumns {
			t.Errorf("this line is too long: %s", line)
		}
	}
	order := strings.Join(listedCommands(help), ",")
	if !strings.HasPrefix(order, "serve,get,set,") || !strings.Contains(order, ",backup,restore,") {
		t.Errorf("the commands are in the order %s", order)
	}
}

// TestEveryCommandIsListed requires each command in the overview, and each subcommand in the
// help of its group.
func TestEveryCommandIsListed(t *testing.T) {
	overview := listedCommands(clitest.Succeed(t, "", "--help"))
	for _, command := range cli.Parser().Model.Children {
		if !slices.Contains(overview, command.Name) {
			t.Errorf("the overview lacks %s", command.Name)
		}
		if command.Leaf() {
			continue
		}
		listed := listedCommands(clitest.Succeed(t, "", command.Name, "--help"))
		for _, subcommand := range command.Leaves(false) {
			if !slices.Contains(listed, subcommand.Path()) {
				t.Errorf("the help of %s lacks %s", command.Name, subcommand.Path())
			}
		}
	}
}

func TestUsageMistakes(t *testing.T) {
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"bogus"}, "unexpected argument bogus"},
		{[]string{"get"}, "Usage: weensydb get KEY"},
		{[]string{"set", "k", "v", "w"}, "unexpected argument w"},
		{[]string{"lock"}, "Usage: weensydb lock NAME -- COMMAND"},
		{[]string{"peer", "mutex"}, "Usage: weensydb peer --id=ID --peers=ID=ADDR,... PRIMITIVE -- COMMAND"},
		{[]string{"lab", "run"}, "Usage: weensydb lab run NAME"},
		{[]string{"set", "temperature", "-15"}, "a value that starts with '-' must follow '--'"},
		{[]string{"bench", "--timeout", "0s"}, "--timeout 0s: the duration must be greater than 0"},
		{[]string{"get", "--bogus", "k"}, "unknown flag --bogus"},
		{[]string{"incr", "k", "x"}, "N"},
		{[]string{"incr", "k", "--", "-1"}, "N"},
		{[]string{"get", "--timeout", "0s", "k"}, "--timeout 0s: the duration must be greater than 0"},
		{[]string{"get", "--server", "localhost", "k"}, "must be host:port or unix:/path"},
		{[]string{"completion", "tcsh"}, `"bash","zsh","fish"`},
	} {
		o := clitest.Invoke(t, "", c.args...)
		if o.Code != exit.CodeUsage || !strings.Contains(o.Stderr, c.want) {
			t.Errorf("%q: exit code %d, want %d; %q is not in\n%s", c.args, o.Code, exit.CodeUsage, c.want, o.Stderr)
		}
	}
}

func TestFlagSpellings(t *testing.T) {
	ctx, _, err := grammar.Parse(cli.Parser(), strings.Fields("lock a --ttl 1d --wait 1w"))
	if err != nil {
		t.Fatal(err)
	}
	if lock := ctx.Selected().Target.Interface().(coordinate.LockCommand); lock.TTL != 24*time.Hour || *lock.Wait != 168*time.Hour {
		t.Errorf("%+v", lock)
	}
	bench := load.DefaultConfig()
	if bench.ValueSize = "1Ki-4k"; bench.Validate() != nil {
		t.Error(bench.Validate())
	}
}

func TestRepeatedAddressFlagIsReported(t *testing.T) {
	_, memcache := clitest.Open(t)
	o := clitest.Invoke(t, "", "set", "k", "v", "--server", "unix:dropped", "--server", memcache)
	if o.Code != 0 || !strings.Contains(o.Stderr, "--server is given more than once") {
		t.Errorf("%+v", o)
	}
}

// TestCommandsAgreeWithTheGrammar compares the help of each command, which the program parses
// without building the others, with that of the whole grammar.
func TestCommandsAgreeWithTheGrammar(t *testing.T) {
	whole := cli.Parser()
	for _, command := range whole.Model.Children {
		if command.Name == "memcached" { // it has its own parser
			continue
		}
		var want strings.Builder
		whole.Stdout = &want
		if _, done, err := grammar.Parse(whole, []string{command.Name, "--help"}); !done {
			t.Fatal(err)
		}
		if got := clitest.Invoke(t, "", command.Name, "--help").Stdout; got != want.String() {
			t.Errorf("the help is\n%s\nwant\n%s", got, &want)
		}
	}
}

package lab

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strings"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/lab/sockets"
	"weensydb/internal/lab/subnet"
)

type labSocketsCommand struct {
	Lesson string `arg:"" optional:"" name:"LESSON" words:"connection,refused,port-in-use,boundaries,addresses,select,full-buffer" help:"Lesson to run. Default: all."`
	Step   bool   `env:"-" help:"Wait for Enter before each call."`
}

func (*labSocketsCommand) Help() string {
	var help strings.Builder
	help.WriteString("One process plays server and client on loopback. Below each call are the sockets that it changed. LESSON is one of:\n\n")
	for _, l := range sockets.Lessons {
		fmt.Fprintf(&help, "  %-12s %s\n", l.Name, l.Summary)
	}
	return help.String() + "\nSee docs/laboratory.md."
}

func (c *labSocketsCommand) Run(s *session.Session) error {
	lessons := sockets.Lessons
	if c.Lesson != "" {
		lesson, err := named("lesson", c.Lesson, lessons, func(l sockets.Lesson) string { return l.Name })
		if err != nil {
			return err
		}
		lessons = []sockets.Lesson{lesson}
	}
	pause := func() {}
	if c.Step {
		fmt.Fprintln(s.Stderr, "Press Enter for each call.")
		input := bufio.NewScanner(s.Stdin)
		pause = func() { input.Scan() }
	}
	for _, l := range lessons {
		if err := l.Run(s.Stdout, pause); err != nil {
			return exit.Refused("%w", err)
		}
	}
	return nil
}

// named returns the choice with a name, or an error that lists the names.
func named[T any](kind, name string, choices []T, nameOf func(T) string) (choice T, err error) {
	var names []string
	for _, c := range choices {
		names = append(names, nameOf(c))
	}
	if i := slices.Index(names, name); i >= 0 {
		return choices[i], nil
	}
	return choice, exit.Misused("unknown %s %q; the %[1]ss are %[3]s", kind, textio.Excerpt(name, exit.MaxExcerpt), strings.Join(names, ", "))
}

type labSubnetCommand struct {
	Address string `arg:"" name:"ADDRESS/MASK" help:"IPv4 address, dotted or hexadecimal, with a prefix length or a dotted mask. Default mask: that of the address's class."`
}

func (*labSubnetCommand) Help() string {
	return `  weensydb lab subnet 192.168.1.77/26
  weensydb lab subnet 172.20.9.1/255.255.252.0
  weensydb lab subnet 0xC0A8014D/26`
}

func (c *labSubnetCommand) Run(s *session.Session) error {
	prefix, err := subnet.Parse(c.Address)
	if err != nil {
		return exit.Misused("%q: %w", textio.Excerpt(c.Address, exit.MaxExcerpt), err)
	}
	_, err = io.WriteString(s.Stdout, subnet.Describe(prefix))
	return err
}

package grammar

import (
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// printHelp is kong's, and tells of the command after "--", of which kong does not know.
func printHelp(options kong.HelpOptions, ctx *kong.Context) error {
	out, text := ctx.Stdout, new(strings.Builder)
	ctx.Stdout = text
	options.NoExpandSubcommands = ctx.Selected() == nil // the overview has one line for each group of subcommands
	err := kong.DefaultHelpPrinter(options, ctx)
	ctx.Stdout = out
	help := text.String()
	if command := ctx.Selected(); command != nil && slices.Contains(runners, command.Name) {
		usage, rest, _ := strings.Cut(help, "\n")
		help = usage + Runs + "\n" + rest
	}
	_, writeErr := io.WriteString(out, help)
	return errors.Join(err, writeErr)
}

// ArgumentWords lists the known values of a command's first argument. For a command with
// subcommands, it lists every word that can follow. SCENARIOS in a words tag stands for scenarios.
func ArgumentWords(command *kong.Node, scenarios []string) []string {
	if len(command.Positional) > 0 {
		first := command.Positional[0]
		if first.Enum != "" {
			return first.EnumSlice()
		}
		words := strings.ReplaceAll(first.Tag.Get("words"), "SCENARIOS", strings.Join(scenarios, ","))
		return strings.FieldsFunc(words, func(c rune) bool { return c == ',' })
	}
	var all []string
	for _, below := range command.Children {
		all = append(append(all, below.Name), ArgumentWords(below, scenarios)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Wants returns the required flags and the arguments of a command's usage line, such as
// " KEY [VALUE]".
func Wants(command *kong.Node) (text string) {
	for _, flag := range command.Flags {
		if flag.Required {
			text += " --" + flag.Name + "=" + flag.PlaceHolder
		}
	}
	for _, arg := range command.Positional {
		if arg.Required {
			text += " " + arg.Name
		} else {
			text += " [" + arg.Name + "]"
		}
	}
	if slices.Contains(runners, command.Name) {
		text += Runs
	}
	return text
}

// describe is the help of a flag or argument, with its default and environment
// variable.
func describe(value *kong.Value) string {
	text := value.Help
	if value.HasDefault && value.Default != "" && !value.IsBool() {
		text += " Default: " + value.Default + "."
	}
	if value.Flag != nil && len(value.Flag.Envs) > 0 {
		text += " [$" + value.Flag.Envs[0] + "]"
	}
	return text
}

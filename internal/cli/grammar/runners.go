package grammar

import "slices"

// Some commands run another one, which stands after "--": while they hold a lock, or for
// a message.

// runners are the names of these commands.
var runners = []string{"lock", "elect", "take", "peer", "register"}

// Runs ends the usage line of a command that runs a child.
const Runs = " -- COMMAND ARG..."

// CutChild splits a command line at "--" if its command runs a child.
func CutChild(args []string) (own, child []string) {
	first := slices.IndexFunc(args, func(arg string) bool { return !IsFlag(arg) })
	end := slices.Index(args, "--")
	if first < 0 || end < first || !slices.Contains(runners, args[first]) {
		return args, nil
	}
	return args[:end], args[end+1:]
}

package textio

import (
	"regexp"
	"runtime"
	"strings"
)

// ShellJoin returns a command line that can be pasted into this system's shell, with quotes around the words that need
// them. The first word is not treated as a program; see ShellProgram.
func ShellJoin(words ...string) string {
	quote := QuotePOSIX
	if runtime.GOOS == "windows" {
		quote = quotePowerShell
	}
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quote(word)
	}
	return strings.Join(quoted, " ")
}

// ShellProgram returns the start of a command line that runs the program at a path.
func ShellProgram(path string) string {
	if runtime.GOOS == "windows" {
		return callInPowerShell(path)
	}
	return QuotePOSIX(path)
}

var plainInPOSIX = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// QuotePOSIX quotes a word for a POSIX shell, if it needs that.
func QuotePOSIX(word string) string {
	if plainInPOSIX.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

var (
	// A tilde is part of short file names, but stands for the home directory at the start of a word.
	plainInPowerShell = regexp.MustCompile(`^[\pL\w+=:./\\-][\pL\w+=:./\\~@-]*$`)
	// PowerShell treats typographic quotes like those of ASCII.
	singleQuote = regexp.MustCompile(`['\x{2018}-\x{201B}]`)
)

// quotePowerShell prefers double quotes, which cmd.exe understands too.
func quotePowerShell(word string) string {
	switch {
	case plainInPowerShell.MatchString(word):
		return word
	case !strings.ContainsAny(word, "$`\"\u201C\u201D\u201E"):
		return `"` + word + `"`
	}
	return "'" + singleQuote.ReplaceAllString(word, "$0$0") + "'"
}

// callInPowerShell adds the call operator to a quoted path, which would otherwise be a string expression.
func callInPowerShell(path string) string {
	if quoted := quotePowerShell(path); quoted != path {
		return "& " + quoted
	}
	return path
}

package textio

import (
	"runtime"
	"strings"
	"unicode"

	"weensydb/internal/base/lazyregexp"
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

// ShellAnd returns a command line that runs second only if first has succeeded. Only second may be such a line itself.
func ShellAnd(first, second string) string {
	if runtime.GOOS == "windows" {
		return andInPowerShell(first, second)
	}
	return first + " && " + second
}

// andInPowerShell avoids the operator &&, which the PowerShell that comes with Windows lacks.
func andInPowerShell(first, second string) string { return first + "; if ($?) { " + second + " }" }

var plainInPOSIX = lazyregexp.New(`^[\w@%+=:,./-]+$`)

// QuotePOSIX quotes a word for a POSIX shell, if it needs that.
func QuotePOSIX(word string) string {
	if plainInPOSIX().MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// isPlainInPowerShell reports whether a word needs no quotes. A tilde is part of short file names, but stands for
// the home directory at the start of a word.
func isPlainInPowerShell(word string) bool {
	isSpecial := func(r rune) bool { return !unicode.IsLetter(r) && !strings.ContainsRune(`0123456789_+=:./\~@-`, r) }
	return word != "" && word[0] != '~' && word[0] != '@' && !strings.ContainsFunc(word, isSpecial)
}

// PowerShell treats typographic quotes like those of ASCII.
var doubleSingleQuotes = strings.NewReplacer("'", "''", "\u2018", "\u2018\u2018", "\u2019", "\u2019\u2019",
	"\u201A", "\u201A\u201A", "\u201B", "\u201B\u201B")

// quotePowerShell prefers double quotes, which cmd.exe understands too.
func quotePowerShell(word string) string {
	switch {
	case isPlainInPowerShell(word):
		return word
	case !strings.ContainsAny(word, "$`\"\u201C\u201D\u201E"):
		return `"` + word + `"`
	}
	return "'" + doubleSingleQuotes.Replace(word) + "'"
}

// callInPowerShell adds the call operator to a quoted path, which would otherwise be a string expression.
func callInPowerShell(path string) string {
	if quoted := quotePowerShell(path); quoted != path {
		return "& " + quoted
	}
	return path
}

package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"weensydb/internal/cli"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestBashCompletion presses the key, so to speak: it calls the function that
// the script registers, as bash does. The builtins that bash 3.2 lacks are turned off.
func TestBashCompletion(t *testing.T) {
	clitest.NeedShell(t) // the bash.exe of Windows starts WSL
	testutil.NeedTools(t, "bash")
	dir := t.TempDir()
	completion := clitest.InputFile(t, clitest.Invoke(t, "", "completion", "bash").Stdout)
	if err := os.WriteFile(filepath.Join(dir, "settings.toml"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(dir, "data"), 0o700); err != nil {
		t.Fatal(err)
	}
	check(t, os.Mkdir(filepath.Join(dir, "my [data]"), 0o700))
	const driver = `set -eu
enable -n mapfile readarray compopt 2>/dev/null || true
eval "$(cat "$1")"; shift
function=$(complete -p weensydb | sed 's/.*-F \([^ ]*\).*/\1/')
COMP_WORDS=("$@")
COMP_CWORD=$(($# - 1))
"$function" weensydb "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD-1]}"
if [ ${#COMPREPLY[@]} -gt 0 ]; then printf '%s\n' "${COMPREPLY[@]}"; fi`
	for _, c := range []struct {
		line string // the word after the last blank is completed
		want []string
	}{
		{"s", []string{"send", "serve", "set", "setup", "snapshot", "stats"}},
		{"--v", []string{"--version"}},
		{"stats s", []string{"settings", "slabs", "sizes", "slowlog"}},
		{"completion ", []string{"--help", "bash", "fish", "zsh"}},
		{"t", []string{"take", "top", "touch", "ttl", "txn"}},
		{"add k v --tt", []string{"--ttl"}},
		{"locks --j", []string{"--json"}},
		{"get --s", []string{"--server"}},
		{"get --server x --ti", []string{"--timeout"}},
		{"serve --tls", []string{"--tls-cert", "--tls-cert-optional", "--tls-client-ca", "--tls-key"}},
		{"serve --config sett", []string{"settings.toml"}},
		{"inspect d", []string{"data"}},
		{"inspect my", []string{"my [data]"}},
		{"restore sett", []string{"settings.toml"}},
		{"restore settings.toml d", []string{"data"}},
		{"import --from-m", []string{"--from-memcached"}},
		{"inspect --", []string{"--help", "--records"}},
		{"lab exp", []string{"explain", "explore", "export"}},
		{"lab run ricart-agrawala/d", []string{"ricart-agrawala/dead-peer"}},
		{"lab run x --fa", []string{"--fault"}},
		{"mem", []string{"memcached"}},
		{"bogus", nil},
	} {
		cmd := exec.Command("bash", append([]string{"-c", driver, "bash", completion, "weensydb"}, strings.Split(c.line, " ")...)...)
		cmd.Dir = dir
		output, err := cmd.CombinedOutput()
		got := strings.FieldsFunc(string(output), func(r rune) bool { return r == '\n' })
		slices.Sort(got)
		if slices.Sort(c.want); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%q: %q %v, want %q", c.line, got, err, c.want)
		}
	}
}

// TestCompletionScripts: each script knows every command and every flag.
func TestCompletionScripts(t *testing.T) {
	for shell, prefix := range map[string]string{"bash": "--", "zsh": "--", "fish": "-l "} {
		script := clitest.Invoke(t, "", "completion", shell).Stdout
		for _, command := range cli.Parser().Model.Children {
			if !strings.Contains(script, command.Name) {
				t.Errorf("%s: %s is missing", shell, command.Name)
			}
			kong.Visit(command, func(v kong.Visitable, next kong.Next) error {
				if f, ok := v.(*kong.Flag); ok && !strings.Contains(script, prefix+f.Name) {
					t.Errorf("%s: %s%s of %s is missing", shell, prefix, f.Name, command.Name)
				}
				return next(nil)
			})
		}
	}
}

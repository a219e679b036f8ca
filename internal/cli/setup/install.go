package setup

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/session"
)

type installCommand struct {
	Bundle string `arg:"" name:"BUNDLE" help:"A file from 'weensydb setup generate', or - for standard input."`
	consent
}

// consent holds the flags that override a check.
type consent struct {
	Replace     bool     `env:"-" help:"Overwrite files that were edited by hand. Copies remain as FILE.replaced."`
	RemoveUsers []string `env:"-" placeholder:"NAME" help:"Users made by hand that may lose their access."`
	NewSecrets  bool     `env:"-" help:"Accept another CA or cluster key, although that cuts off their holders."`
	AcceptOlder bool     `env:"-" help:"Accept a bundle from a copy of the description that lacks later changes."`
	NewDatabase bool     `env:"-" help:"Start a single server that has no data. Otherwise it waits for a restore."`
	Machine     string   `env:"-" placeholder:"NAME" help:"This machine's name, if its host name and DNS differ."`
}

// Help returns the detailed help text.
func (*installCommand) Help() string {
	return `Run it as root, on a machine with the Debian package. It writes the bundle's files, mostly to ` +
		`/etc/weensydb, and starts or reloads the services. After an error, the machine is as it was.

It starts an empty node, which then joins its cluster or waits for 'weensydb cluster create'. A single server ` +
		`without data waits for a restore or for --new-database. The command never starts or restarts a server that ` +
		`has data, but says in every run whether that is needed. On a machine that is not a ` +
		`node, it turns off the package's own server, unless that has data.

It refuses a bundle that is older than the installed one, comes from an older copy of the description, is meant ` +
		`for another machine, or has other secrets. It also refuses one that would hide existing data, or change a ` +
		`member's address, shard or max-item-size.`
}

func (c *installCommand) Run(s *session.Session) error {
	if c.Bundle == files.Standard && session.IsTerminal(s.Stdin) {
		return exit.Misused("standard input is a terminal: name the bundle's file, or use ssh without -t")
	}
	in, err := files.OpenInput(s, c.Bundle)
	if err != nil {
		return err
	}
	defer in.Close()
	b, err := readBundle(in.Reader)
	if err != nil {
		return exit.Refused("%s: %w", in.Name, err)
	}
	if b.Format < proxyFormat {
		return exit.Refused("%s: the bundle is from release 0.6.0, which is too old; "+
			"run 'weensydb setup generate' with this release, and install the new bundle", in.Name)
	}
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		return exit.Refused("a bundle is installed by root, on a Linux machine with the Debian package")
	}
	r, err := install(thisMachine(), b, c.consent)
	if err != nil {
		return err
	}
	return r.print(s)
}

// An installation replaces one bundle with another.
type installation struct {
	*machine
	consent
	journal
	report
	next, previous *bundle // previous is nil at the first installation, and lacks the contents

	current, wanted config  // of the server; wanted is nil unless the machine is a node
	before, after   dataDir // the directories that they name
	edited          []string
	changed         []string // the files with a new content, or that are removed
	users           accessChange
	pending         []string // the settings for which the server must restart
	running         string   // the next content of runningPath, or ""

	proxyAddresses []netip.AddrPort // of the installed proxy
	restartsProxy  bool             // because a reload would not apply the next bundle
}

// install checks everything that it can before the first change, and undoes the changes after an error.
// Its messages name the machine, because it usually runs in a loop over several.
func install(m *machine, b *bundle, flags consent) (*report, error) {
	in := &installation{machine: m, consent: flags, next: b}
	err := in.perform()
	if err == nil {
		return &in.report, nil
	}
	var all []error
	for _, e := range exit.JoinMistakes(nil, err) {
		all = append(all, fmt.Errorf("%s: %w", b.Machine, e))
	}
	return nil, errors.Join(all...)
}

func (in *installation) perform() error {
	if err := in.checkPackage(); err != nil {
		return in.rollBack(err)
	}
	unlock, err := lockDir(in.path(configDir))
	if err != nil {
		return err
	}
	defer unlock()
	if err := in.survey(); err != nil {
		return in.rollBack(err)
	}
	if refusals := in.check(); len(refusals) > 0 {
		return errors.Join(append(refusals, errors.New("nothing was changed"))...)
	}
	defer holdSignals()()
	if err := in.change(); err != nil {
		return in.rollBack(err)
	}
	return nil
}

// survey reads the state of the machine.
func (in *installation) survey() error {
	manifest, exists, err := in.read(manifestPath)
	if exists {
		in.previous, err = parseManifest(manifest)
	}
	if err != nil {
		return fmt.Errorf("%w; to install as if for the first time, delete that file", exit.Naming(manifestPath, err))
	}
	if err := in.compareFiles(); err != nil {
		return err
	}
	if err := in.surveyProxy(); err != nil {
		return err
	}
	content, _, err := in.read(configPath)
	if err == nil {
		in.current, err = parseConfig(content)
	}
	if err != nil {
		return fmt.Errorf("%w; correct that file, because it says where the data is", exit.Naming(configPath, err))
	}
	in.before = in.examine(in.current.dir())
	if !in.next.has(configPath) {
		return nil
	}
	if in.wanted, err = parseConfig(in.next.text(configPath)); err != nil {
		return fmt.Errorf("the bundle's %s: %w", configPath, err)
	}
	if in.after = in.before; in.wanted.dir() != in.before.path {
		in.after = in.examine(in.wanted.dir())
	}
	if err := in.surveyUsers(); err != nil {
		return err
	}
	return in.surveyRestart()
}

// obsolete returns the installed files that the next bundle lacks.
func (in *installation) obsolete() (paths []string) {
	if in.previous == nil {
		return nil
	}
	for _, f := range in.previous.Files {
		if !in.next.has(f.Path) {
			paths = append(paths, f.Path)
		}
	}
	return paths
}

// compareFiles also counts a file as changed if only an interrupted installation has written it.
func (in *installation) compareFiles() error {
	paths := in.obsolete()
	for _, f := range in.next.Files {
		paths = append(paths, f.Path)
	}
	for _, path := range paths {
		content, exists, err := in.read(path)
		if err != nil {
			return err
		}
		isNext := exists && in.next.holds(path, content)
		isPrevious := exists && in.previous.holds(path, content)
		if !isNext || !isPrevious {
			in.changed = append(in.changed, path)
		}
		if exists && !isNext && !isPrevious && !isPackageDefault(path, content) {
			in.edited = append(in.edited, path)
		}
	}
	return nil
}

// packageDefaults are the lines of the package's configuration files, without the comments.
var packageDefaults = map[string][]string{
	configPath: {
		`weensy = ["127.0.0.1:6162"]`, `memcache = ["127.0.0.1:11211"]`, `http = "127.0.0.1:6163"`, `rpc = false`,
		`dir = "/var/lib/weensydb"`, `durability = "always"`,
	},
	archiveEnvPath: {
		"ARCHIVE_URL=/var/lib/weensydb-archive", "WEENSYDB_SERVER=127.0.0.1:6162",
		"WEENSYDB_ARCHIVE_HTTP=127.0.0.1:6165",
	},
}

func isPackageDefault(path, content string) bool {
	for line := range strings.Lines(content) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' && !slices.Contains(packageDefaults[path], line) {
			return false
		}
	}
	return packageDefaults[path] != nil
}

// change writes the manifest last, so that a run that is killed can be repeated.
func (in *installation) change() error {
	changes, err := in.fileChanges()
	if err != nil {
		return err
	}
	services := in.newServices()
	in.record(services.restore) // it runs once the old files are back
	if err := services.stopObsolete(); err != nil {
		return err
	}
	if err := in.apply(changes); err != nil {
		return err
	}
	if len(in.changed) > 0 {
		in.tell("installed")
	} else {
		in.tell("up to date")
	}
	in.describeAccess()
	if err := services.update(); err != nil {
		return err
	}
	manifest, err := in.next.manifest()
	if err != nil {
		return err
	}
	return in.apply([]change{privateFile(in.path(manifestPath), manifest)})
}

// tell adds a line about this machine to the report.
func (in *installation) tell(format string, args ...any) {
	in.say("%s: %s", in.next.Machine, fmt.Sprintf(format, args...))
}

// fileChanges writes unchanged files too, which repairs their modes.
func (in *installation) fileChanges() (changes []change, err error) {
	groups, err := in.prepareGroups()
	if err != nil {
		return nil, err
	}
	for _, path := range in.edited {
		content, _, err := in.read(path)
		if err != nil {
			return nil, err
		}
		changes = append(changes, privateFile(in.path(path+".replaced"), content))
	}
	for _, f := range in.next.Files {
		if f.Path == usersPath && in.users.keepsFile {
			if f.content, _, err = in.read(usersPath); err != nil {
				return nil, err
			}
		}
		group := groups[in.readersOf(f)]
		changes = append(changes, change{
			path: in.path(f.Path), content: f.content, mode: f.Readers.mode(), group: group, dirMode: 0o755,
		})
	}
	for _, path := range in.obsolete() {
		c := removal(in.path(path))
		if lines := packageDefaults[path]; lines != nil { // the file belongs to the package
			c = privateFile(c.path, strings.Join(lines, "\n")+"\n")
			c.mode = in.previous.find(path).Readers.mode()
		}
		changes = append(changes, c)
	}
	changes = append(changes, removal(in.path(permitPath))) // a killed run may have left it
	return in.rememberRunning(changes), nil
}

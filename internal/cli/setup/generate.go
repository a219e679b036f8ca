package setup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
)

type generateCommand struct {
	Dir   string `arg:"" name:"DIR" help:"The directory that holds the description, cluster.toml."`
	Renew bool   `env:"-" help:"Reissue all certificates. A run in their last 90 days does so by itself."`
}

// Help returns the detailed help text.
func (*generateCommand) Help() string {
	return `Writes a file DIR/bundles/MACHINE for each machine, and names those that have changed. It contacts no ` +
		`machine. DIR/secrets holds the CA, the cluster key and the certificates. Later runs keep them, so copy ` +
		`that directory to a safe place. The bundles contain secrets too.

cluster.toml has these keys:

  shards    a list of shards, each a list of 3 to 9 machines; [["NAME"]] is a single server
  memory    the memory limit of each node
  admin     the machine for administration, backups and Prometheus
  archive   optional: s3://BUCKET/PATH, with credentials in DIR/secrets/archive.env

It can also have these tables:

  [apps]      NAME = {machines = [...], port = 11212, prefix = "...", quota = "1G", rights = "read,write"}
              With listen = "IP", its proxy listens there instead of on 127.0.0.1, for anyone who can connect.
  [quotas]    "PREFIX" = "SIZE", for keys without an application of their own
  [settings]  settings of 'weensydb serve' for every node`
}

func (c *generateCommand) Run(s *session.Session) error {
	r, err := generate(c.Dir, time.Now(), c.Renew)
	if err != nil {
		return err
	}
	return r.print(s)
}

const descriptionName = "cluster.toml"

// generate updates the secrets and the bundles in dir. After an error, they are as before.
func generate(dir string, now time.Time, renew bool) (*report, error) {
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return nil, exit.Misused("%s is not a directory: name the directory that holds %s", dir, descriptionName)
	}
	d, err := readDescription(filepath.Join(dir, descriptionName))
	if err != nil {
		return nil, err
	}
	unlock, err := lockDir(dir)
	if err != nil {
		return nil, err
	}
	defer unlock()
	secrets, err := loadSecrets(filepath.Join(dir, "secrets"), d, now, renew)
	if err != nil {
		return nil, exit.Misused("%w", err)
	}
	out := &bundleDir{path: filepath.Join(dir, "bundles")}
	if err := out.update(d, secrets, now); err != nil {
		return nil, err
	}

	defer holdSignals()()
	var j journal
	if err := j.apply(slices.Concat(hideFromGit(secrets.dir, out.path), secrets.changes, out.changes)); err != nil {
		return nil, j.rollBack(err)
	}
	return describeRun(d, secrets, out), nil
}

// hideFromGit lets a repository hold the description without the secrets.
func hideFromGit(dirs ...string) (changes []change) {
	for _, dir := range dirs {
		path := filepath.Join(dir, ".gitignore")
		if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
			changes = append(changes, privateFile(path, "*\n"))
		}
	}
	return changes
}

// A bundleDir is the directory of the bundles, with the changes that bring it up to date.
type bundleDir struct {
	path             string
	changes          []change
	changed, removed []string // machines
}

func (out *bundleDir) update(d *description, s *secrets, now time.Time) error {
	machines := d.machines()
	for _, machine := range machines {
		files, err := filesOf(machine, d, s)
		if err != nil {
			return err
		}
		b := &bundle{Format: currentFormat, Machine: machine, Generated: now.UTC(), Files: files}
		old := out.read(machine)
		if old != nil && slices.Equal(old.Files, files) {
			continue
		}
		if old != nil && !b.Generated.After(old.Generated) { // the clock was set back
			b.Generated = old.Generated.Add(time.Nanosecond)
		}
		content, err := b.encode()
		if err != nil {
			return err
		}
		out.changes = append(out.changes, privateFile(filepath.Join(out.path, machine), content))
		out.changed = append(out.changed, machine)
	}
	entries, err := os.ReadDir(out.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		if !slices.Contains(machines, e.Name()) && out.read(e.Name()) != nil {
			out.changes = append(out.changes, removal(filepath.Join(out.path, e.Name())))
			out.removed = append(out.removed, e.Name())
		}
	}
	return nil
}

// read returns the intact bundle of a machine, or nil.
func (out *bundleDir) read(machine string) *bundle {
	content, _, err := readExisting(filepath.Join(out.path, machine))
	if err != nil {
		return nil
	}
	b, err := readBundle(strings.NewReader(content))
	if err != nil || b.Machine != machine {
		return nil
	}
	return b
}

func describeRun(d *description, s *secrets, out *bundleDir) *report {
	r, expiry := new(report), s.expiry.Format(time.DateOnly)
	if s.created {
		r.say("created new secrets in %s; keep a copy in a safe place", s.dir)
	}
	if s.renewed {
		r.say("renewed the certificates until %s", expiry)
	}
	if len(out.changed) > 0 {
		r.say("changed bundles: %s", strings.Join(out.changed, " "))
	} else {
		r.say("no bundle has changed")
	}
	if len(out.removed) > 0 {
		r.say("removed bundles: %s; their machines keep what is installed", strings.Join(out.removed, " "))
	}
	if s.expiry.Equal(s.ca.cert.NotAfter) {
		r.warn("the CA expires on %s, and so do all certificates; see \"Replace the secrets\" in docs/setup.md", expiry)
	}
	if d.archive != localArchive && !slices.ContainsFunc(s.archiveEnv, variable.isCredential) {
		r.warn("the archiver has no credentials for S3: put AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY into %s, "+
			"and run this command again", filepath.Join(s.dir, "archive.env"))
	}
	return r
}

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
	Dir string `arg:"" name:"DIR" help:"The directory that holds the description, cluster.toml."`
	generateOptions
}

type generateOptions struct {
	Renew       bool     `env:"-" help:"Reissue all certificates. A run in their last 90 days does so by itself."`
	Rotate      string   `env:"-" placeholder:"STEP" help:"Take a step in replacing all secrets: add, switch or retire."`
	MovedOrLost []string `env:"-" placeholder:"NODE" help:"All nodes of a shard whose data has moved or is given up."`
}

// Help returns the detailed help text.
func (*generateCommand) Help() string {
	return `Writes a file DIR/bundles/MACHINE for each machine, and names those that have changed. It contacts no ` +
		`machine. DIR/secrets holds the CA, the cluster key, the certificates and the history of the description. ` +
		`Copy that directory to a safe place after each change. The bundles contain secrets too.

It prints added and widened rights and lowered quotas, and refuses a description in which a shard keeps no node.

cluster.toml has these keys:

  shards    a list of shards, each a list of 3 to 9 machines; [["NAME"]] is a single server
  memory    the memory limit of each node
  admin     the machine for administration, backups and Prometheus
  archive   optional: s3://BUCKET/PATH, with credentials in DIR/secrets/archive.env

With scrape-proxies = true, each proxy serves its metrics to Prometheus on port 6166, without TLS or a login.

It can also have these tables:

  [apps]      NAME = {machines = [...], port = 11212, prefix = "...", quota = "1G", rights = "read,write"}
              With listen = "IP", its proxy listens there instead of on 127.0.0.1, for anyone who can connect.
              With password = true, it logs in with DIR/secrets/users/NAME.password instead of a certificate.
              With group = "GROUP", that Unix group reads its certificate or password, not weensydb-secrets.
  [quotas]    "PREFIX" = "SIZE", for keys without an application of their own
  [settings]  settings of 'weensydb serve' for every node`
}

func (c *generateCommand) Run(s *session.Session) error {
	r, err := generate(c.Dir, time.Now(), c.generateOptions)
	if err != nil {
		return err
	}
	return r.print(s)
}

// generate updates the secrets and the bundles in dir. After an error, they are as before.
func generate(dir string, now time.Time, o generateOptions) (*report, error) {
	if o.Rotate != "" && !slices.Contains(rotationSteps, o.Rotate) {
		return nil, exit.Misused("--rotate %.60q: the steps are add, switch and retire", o.Rotate)
	}
	d, err := describedIn(dir)
	if err != nil {
		return nil, err
	}
	unlock, err := lockDir(dir)
	if err != nil {
		return nil, err
	}
	defer unlock()
	p, err := newPlan(dir, d, now, o)
	if err != nil {
		return nil, err
	}
	if err := p.checkShards(o.MovedOrLost); err != nil {
		return nil, errors.Join(err, errors.New("nothing was changed"))
	}

	defer holdSignals()()
	var j journal
	if err := j.apply(slices.Concat(hideFromGit(p.secrets.dir, p.out.path), p.secrets.changes, p.out.changes)); err != nil {
		return nil, j.rollBack(err)
	}
	r := p.describeRun()
	if o.Rotate == addStep && !p.secrets.takesStep && !p.secrets.created {
		r.warn("this rotation had already begun; if someone who has seen the new secrets must lose access, finish it, " +
			"and begin another")
	}
	return r, nil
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

func (p *plan) describeRun() *report {
	s, out := p.secrets, p.out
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
	p.describeEdit(r)
	s.describeRotation(r)
	if s.expiry.Equal(s.ca.cert.NotAfter) {
		r.warn("the CA expires on %s, and so do all certificates; see \"Replace the secrets\" in docs/setup.md", expiry)
	}
	if p.archive != localArchive && !slices.ContainsFunc(s.archiveEnv, variable.isCredential) {
		r.warn("the archiver has no credentials for S3: put AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY into %s, "+
			"and run this command again", filepath.Join(s.dir, "archive.env"))
	}
	return r
}

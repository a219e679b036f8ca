package setup

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb"
	"weensydb/internal/backend/auth"
	"weensydb/internal/base/quantity"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cluster/transport"
)

func (in *installation) checkPackage() error {
	if _, err := os.Stat(in.path(configDir)); err != nil {
		return fmt.Errorf("install the Debian package first: %w", err)
	}
	if _, err := in.run("systemctl", "cat", serverUnit); err != nil {
		return fmt.Errorf("the machine needs systemd and the Debian package: %w", err)
	}
	return nil
}

// check returns every reason to refuse the bundle.
func (in *installation) check() []error {
	if err := in.checkName(); err != nil {
		return []error{err}
	}
	return exit.JoinMistakes(nil,
		in.checkSecrets(), cmp.Or(in.checkAge(), in.checkHistory()),
		in.checkData(), in.checkEdits(), in.checkUsers(), in.checkProxy())
}

// checkName trusts an earlier installation first, because the machine may lack DNS at the moment.
func (in *installation) checkName() error {
	name := in.next.Machine
	switch {
	case in.Machine != "" && !strings.EqualFold(in.Machine, name):
		return fmt.Errorf("the bundle is for %s, not for %s", name, in.Machine)
	case in.Machine != "":
	case in.previous != nil && in.previous.Machine == name:
	case in.previous != nil:
		return fmt.Errorf("this machine was set up as %s; if it is now %s, add --machine %[2]s",
			in.previous.Machine, name)
	case !in.isNamed(name):
		return fmt.Errorf("the bundle is for another machine: %s is not this machine's host name, and does not "+
			"resolve to one of its addresses; if it is this machine, add --machine %[1]s", name)
	}
	return nil
}

// inUse returns the text of the file that a setting of the server names, or else of the file at its usual place.
func (in *installation) inUse(setting, usual string) (path, text string) {
	path = cmp.Or(in.current.text(setting), usual)
	text, _ = auth.ReadFile(in.path(path)) // a file that cannot be read protects nothing
	return path, text
}

// otherAuthority returns the file of the machine's CA, if the bundle has none of its certificates.
func (in *installation) otherAuthority() string {
	path, text := in.inUse("tls-client-ca", caPath)
	if in.wanted == nil {
		path, text = in.inUse("", caPath)
	}
	old, _ := auth.ParseCertificates(text)
	next, _ := auth.ParseCertificates(in.next.text(caPath))
	isKept := func(c *x509.Certificate) bool { return slices.ContainsFunc(next, c.Equal) }
	if len(old) == 0 || slices.ContainsFunc(old, isKept) {
		return ""
	}
	return path
}

func (in *installation) checkSecrets() error {
	if in.NewSecrets {
		return nil
	}
	if path := in.otherAuthority(); path != "" {
		return fmt.Errorf("the bundle has another CA than %s; generate the bundle from this cluster's secrets, "+
			"or add --new-secrets to replace them, but never with secrets that were replaced before", path)
	}
	path, text := in.inUse("cluster-key", clusterKeyPath)
	old, _ := transport.KeyFingerprints(text)
	next, _ := transport.KeyFingerprints(in.next.text(clusterKeyPath))
	if len(old) == 0 || len(next) == 0 {
		return nil
	}
	// As on the cluster port, each side must accept the key that the other presents.
	switch acceptsOld, acceptsNext := slices.Contains(next, old[0]), slices.Contains(old, next[0]); {
	case acceptsOld && acceptsNext:
		return nil
	case acceptsOld:
		return fmt.Errorf("the bundle's cluster key skips a step of a rotation, which %s lacks; add --new-secrets, "+
			"after which this machine reaches only those that have taken the skipped step", path)
	}
	return fmt.Errorf("the bundle's cluster key is unrelated to %s; copy that file into the directory secrets and "+
		"generate again, or add --new-secrets to replace the key", path)
}

func (in *installation) checkAge() error {
	if in.previous == nil || !in.next.Generated.Before(in.previous.Generated) || in.otherAuthority() != "" {
		return nil
	}
	return fmt.Errorf("the bundle of %s is older than the installed one, of %s; if its description is the current "+
		"one, delete the bundle and generate it again",
		in.next.Generated.Format(time.DateTime+" MST"), in.previous.Generated.Format(time.DateTime+" MST"))
}

// checkHistory refuses a new bundle from a copy of the description that lacks the installed revision.
func (in *installation) checkHistory() error {
	if in.AcceptOlder || in.previous == nil || in.next.Revision == 0 {
		return nil
	}
	hasOtherCA := in.otherAuthority() != ""
	isShared := func(digest string) bool { return slices.Contains(in.previous.Digests, digest) }
	isOtherSite := hasOtherCA && !slices.ContainsFunc(in.next.Digests, isShared)
	if isOtherSite || in.next.includes(in.previous.history) || in.next.hasFilesOf(in.previous) {
		return nil
	}
	refusals := []error{fmt.Errorf("the bundle comes from an older copy of the description, which lacks the installed "+
		"revision %d of %s; use the current copy of %s and secrets, or repeat the later changes and add --accept-older",
		in.previous.Revision, in.previous.Generated.Format(time.DateTime+" MST"), descriptionName)}
	if hasOtherCA {
		refusals = append(refusals, errors.New("the secrets were replaced after that copy was made, so do not use its "+
			"CA, cluster key or passwords again; see \"Replace the secrets\" in docs/setup.md"))
	}
	for _, change := range in.users.widened {
		refusals = append(refusals, errors.New("it would have "+change))
	}
	if len(in.users.removed) > 0 {
		refusals = append(refusals, errors.New("it would have removed users: "+strings.Join(in.users.removed, ", ")))
	}
	return errors.Join(refusals...)
}

// checkData refuses a configuration with which the server would lose sight of its data, or could not start.
func (in *installation) checkData() error {
	before, after := in.before, in.after
	wantsCluster := in.wanted.text("cluster") != ""
	wasNode := in.previous.has(configPath) || before.kind == member
	changesFixed := slices.ContainsFunc(fixedSettings, func(name string) bool {
		return in.current.text(name) != in.wanted.text(name)
	})
	switch {
	case in.wanted == nil && wasNode && before.hasData():
		return fmt.Errorf("the bundle has no node, but %s has data; list this machine in shards, or remove the node "+
			"from its cluster, stop it, and move that directory away", before.path)
	case in.wanted == nil:
		return nil
	case before.kind == singleServer && wantsCluster:
		return errSingleServer(before.path)
	case before.kind == unreadable && changesFixed:
		return fmt.Errorf("cannot tell what %s holds: %w", before.path, before.err)
	case after.kind == unreadable && changesFixed:
		return fmt.Errorf("cannot tell what %s holds: %w", after.path, after.err)
	case before.hasData() && before.path != after.path:
		return fmt.Errorf("the server's data is in %s, but the bundle has %s; set dir in [settings], or move the data",
			before.path, after.path)
	case after.kind == singleServer && wantsCluster:
		return errSingleServer(after.path)
	case after.kind == emptyServer && wantsCluster:
		return fmt.Errorf("%s belongs to an empty single server; stop it, and move the directory away", after.path)
	case after.kind == member && !wantsCluster:
		return fmt.Errorf("%s belongs to a member of a cluster, but the bundle is for a single server", after.path)
	case after.kind == member:
		return in.checkIdentity()
	}
	return nil
}

func errSingleServer(dir string) error {
	return fmt.Errorf("this machine's single server has data in %s; to keep it, see "+
		"docs/maintenance.md#grow-a-single-server-into-a-cluster; to give it up, stop the server and move the files away",
		dir)
}

// checkIdentity compares the bundle with what a member's directory has fixed.
func (in *installation) checkIdentity() error {
	id := in.after.identity
	itemSize := weensydb.DefaultConfig().MaxItemSize
	if size, err := quantity.Size(in.wanted.text("max-item-size")); err == nil {
		itemSize = size
	}
	var refusals []error
	for _, s := range []struct{ name, has, wants string }{
		{"advertise", strings.ToLower(id.Address), in.wanted.text("advertise")},
		{"shard", strconv.Itoa(id.Shard), in.wanted.text("shard")},
		{"max-item-size", strconv.FormatInt(id.MaxItemSize, 10), strconv.FormatInt(itemSize, 10)},
	} {
		if s.has != s.wants {
			refusals = append(refusals, fmt.Errorf("the member in %s has %s %s, which cannot change to %s; "+
				"correct the description", in.after.path, s.name, s.has, s.wants))
		}
	}
	return errors.Join(refusals...)
}

func (in *installation) checkEdits() error {
	if in.Replace || len(in.edited) == 0 {
		return nil
	}
	return fmt.Errorf("written or edited by hand: %s; move what you need into the description or the directory "+
		"secrets, and add --replace", strings.Join(in.edited, ", "))
}

// retiresServer reports whether the machine is no node, and its server is neither configured by hand nor has data.
func (in *installation) retiresServer() bool {
	content, _, _ := in.read(configPath) // survey has read it
	isOurs := isPackageDefault(configPath, content) || in.previous.has(configPath)
	return in.wanted == nil && isOurs && !in.before.hasData()
}

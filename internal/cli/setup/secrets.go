package setup

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cluster/transport"
)

// secrets is the content of the directory secrets, as it will be once the changes are applied.
type secrets struct {
	dir        string
	ca         *authority
	clusterKey string
	certs      map[subject]string // each with its private key
	expiry     time.Time          // of all of certs
	passwords  map[string]string  // by user
	users      []auth.Entry       // with the hashes of passwords
	archiveEnv []variable
	last       *record // of the previous run
	rotation   string  // as in a record

	created, renewed bool
	takesStep        bool // this run takes the step in rotation
	mayResume        bool // a killed run may have begun that step
	dropsAuthority   bool // the certificates of earlier runs become invalid
	changes          []change
}

// load reads the directory, and adds in memory what d needs and the directory lacks.
func (s *secrets) load(d *description, bundles *bundleDir, now time.Time, o generateOptions) (err error) {
	s.certs, s.passwords = map[subject]string{}, map[string]string{}
	if s.last, err = s.loadRecord(bundles); err != nil {
		return err
	}
	if err := s.chooseStep(o.Rotate); err != nil {
		return err
	}
	if err := s.loadAuthority(now); err != nil {
		return err
	}
	if d.isCluster() {
		if err := s.loadClusterKey(); err != nil {
			return err
		}
	}
	if err := s.loadArchiveEnv(); err != nil {
		return err
	}
	if err := s.loadUsers(d); err != nil {
		return err
	}
	for i, user := range s.users {
		s.users[i].Certificate = s.certificateID(user)
	}
	return s.loadCertificates(s.subjectsOf(d), now, o.Renew)
}

// certificateID returns the auth.Entry.Certificate of a user. It lasts across renewals. A name that returns to
// certificates gets a new one, which its earlier certificates lack.
func (s *secrets) certificateID(user auth.Entry) string {
	switch was := findUser(s.last.users, user.Name); {
	case user.Hash != nil:
		return auth.NoCertificate
	case was != nil && was.Hash == nil:
		return was.Certificate
	case was != nil, slices.Contains(s.last.FormerUsers, user.Name):
		return rand.Text()
	}
	return ""
}

// read returns the text of a file in the directory, and whether it exists.
func (s *secrets) read(name string) (text string, exists bool, err error) {
	path := filepath.Join(s.dir, name)
	text, err = auth.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) && !isLink(path) {
		return "", false, nil
	}
	if err != nil {
		return "", false, exit.Naming(path, err)
	}
	return text, true, nil
}

func isLink(path string) bool {
	_, err := os.Readlink(path)
	return err == nil
}

func (s *secrets) write(name, text string) {
	s.changes = append(s.changes, privateFile(filepath.Join(s.dir, name), text))
}

// update writes a file unless it has this text.
func (s *secrets) update(name, text string) error {
	old, _, err := s.read(name)
	if err == nil && old != text {
		s.write(name, text)
	}
	return err
}

func (s *secrets) loadAuthority(now time.Time) error {
	cert, hasCert, certErr := s.read("ca.crt")
	key, hasKey, keyErr := s.read("ca.key")
	if err := errors.Join(certErr, keyErr); err != nil {
		return err
	}
	if hasCert != hasKey {
		return fmt.Errorf("%s has only one of ca.crt and ca.key: copy the other one there", s.dir)
	}
	var err error
	if s.created = !hasCert; s.created {
		if cert, key, err = newAuthority(now); err != nil {
			return err
		}
		s.write("ca.key", key)
		s.write("ca.crt", cert)
		s.rotation, s.takesStep, s.dropsAuthority = "", false, true
	}
	if s.takesStep || isRotating(s.rotation) {
		err = s.rotateAuthority(cert, key, now)
	} else {
		s.ca, err = parseAuthority(cert, key, now)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.dir, err)
	}
	return nil
}

const clusterKeyName = "cluster.key"

func (s *secrets) loadClusterKey() error {
	text, exists, err := s.read(clusterKeyName)
	if err != nil {
		return err
	}
	if !exists {
		text, err = transport.NewKeyText()
	}
	if err == nil && s.takesStep {
		text, err = s.rotateClusterKey(text)
	}
	if err == nil {
		_, err = transport.KeyFingerprints(text)
	}
	if err != nil {
		return exit.Naming(filepath.Join(s.dir, clusterKeyName), err)
	}
	s.clusterKey = text
	return s.update(clusterKeyName, text)
}

// subjectsOf begins with the administrator.
func (s *secrets) subjectsOf(d *description) (all []subject) {
	for _, user := range s.users {
		if user.Hash == nil {
			all = append(all, subject{name: user.Name, id: user.Certificate})
		}
	}
	for _, host := range d.hosts() {
		all = append(all, subject{name: host, isNode: true})
	}
	return all
}

// file returns the name of the subject's certificate within the directory.
func (s subject) file() string {
	if s.isNode {
		return filepath.Join("nodes", s.name+".pem")
	}
	return filepath.Join("users", s.name+".pem")
}

// loadCertificates gives all certificates the expiry of the first one, so that the alert for the nodes'
// certificates covers those of the users.
func (s *secrets) loadCertificates(subjects []subject, now time.Time, renew bool) error {
	for i, holder := range subjects {
		text, _, err := s.read(holder.file())
		if err != nil {
			return err
		}
		expiry := s.ca.expiryOf(holder, text, now)
		if i == 0 {
			s.chooseExpiry(expiry, now, renew)
		}
		if renew || !expiry.Equal(s.expiry) {
			cert, key, err := issue(s.ca, holder.template(now, s.expiry))
			if err != nil {
				return fmt.Errorf("cannot issue the certificate of %s: %w", holder.name, err)
			}
			text = cert + key
			s.write(holder.file(), text)
		}
		s.certs[holder] = text
	}
	return nil
}

func (s *secrets) chooseExpiry(current, now time.Time, renew bool) {
	s.expiry = current
	if renew || current.Before(now.Add(renewalPeriod)) {
		s.expiry = slices.MinFunc([]time.Time{now.Add(certLife), s.ca.cert.NotAfter}, time.Time.Compare)
		s.expiry = s.expiry.UTC().Truncate(time.Second) // as a certificate stores it
	}
	s.renewed = !current.IsZero() && (renew || !current.Equal(s.expiry))
}

// removeUnused deletes the certificates and passwords of former nodes and users, and the rest of a rotation.
func (s *secrets) removeUnused() error {
	used := map[string]bool{}
	for holder := range s.certs {
		used[strings.ToLower(holder.file())] = true // a file system may ignore case
	}
	for user := range s.passwords {
		used[strings.ToLower(passwordFile(user))] = true
	}
	for _, kind := range []string{"nodes", "users"} {
		entries, err := os.ReadDir(filepath.Join(s.dir, kind))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for _, e := range entries {
			name := filepath.Join(kind, e.Name())
			isOurs := strings.HasSuffix(name, ".pem") || s.hadPassword(name)
			if e.Type().IsRegular() && isOurs && !used[strings.ToLower(name)] && !disk.IsVolumeEntry(e.Name()) {
				s.changes = append(s.changes, removal(filepath.Join(s.dir, name)))
			}
		}
	}
	return s.removeNextAuthority()
}

// A variable is part of the environment of a service or a shell.
type variable struct{ Name, Value string }

// assignment takes only ASCII without quotes, so that a typographic quotation mark never becomes part of a secret.
var assignment = lazyregexp.New(`^(?:export\s+)?([A-Za-z_][A-Za-z0-9_]*)\s*=` +
	`(?:\s*(?:"([^"\\]*)"|'([^']*)'|([^\s"'\\#[:^ascii:]][^\s"'\\[:^ascii:]]*)))?(?:\s+#.*)?$`)

// credentialVariables are those with which the archiver's service can log in to S3.
var credentialVariables = []string{
	"AWS_ACCESS_KEY_ID", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_SHARED_CREDENTIALS_FILE", "WEENSYDB_S3_INSTANCE_ROLE",
}

func (v variable) isCredential() bool {
	return v.Value != "" && slices.Contains(credentialVariables, v.Name)
}

// loadArchiveEnv reads the operator's variables for the archiver, such as credentials. Errors do not quote them.
func (s *secrets) loadArchiveEnv() error {
	const name = "archive.env"
	text, _, err := s.read(name)
	if err != nil {
		return err
	}
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		place := fmt.Sprintf("%s: line %d", filepath.Join(s.dir, name), i+1)
		parts := assignment().FindStringSubmatch(line)
		if parts == nil {
			return fmt.Errorf("%s: expected NAME=VALUE; put a value with special characters in straight single quotes",
				place)
		}
		v := variable{parts[1], strings.Join(parts[2:], "")}
		if textio.Line(v.Value) != v.Value {
			return fmt.Errorf("%s: the value is not printable text", place)
		}
		if strings.HasPrefix(v.Name, "aws_") { // as in the files of the AWS tools
			return fmt.Errorf("%s: write %s in capital letters", place, v.Name)
		}
		if slices.Contains(reservedVariables, v.Name) {
			return fmt.Errorf("%s: %s follows from the description: remove it here", place, v.Name)
		}
		s.archiveEnv = append(s.archiveEnv, v)
	}
	return nil
}

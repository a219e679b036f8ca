package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config/quotafile"
	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/storage/quota"
)

// recordName is a file in the directory secrets, so that a copy of that directory says how old it is.
const recordName = "history.json"

// A record is what 'setup generate' remembers of its last run.
type record struct {
	history
	Shards      map[string]int `json:"shards"`                 // of each node
	Users       string         `json:"users"`                  // the content of the auth file
	Quotas      string         `json:"quotas"`                 // the content of the quota file
	FormerUsers []string       `json:"former_users,omitempty"` // whose certificates the CA has issued
	Rotation    string         `json:"rotation,omitempty"`     // the last of rotationSteps that was taken

	users  []auth.Entry
	quotas []quota.Quota
}

// A history lists the revisions of a description, up to the one that it stands for. It is empty in 0.6.0.
type history struct {
	Revision int      `json:"revision,omitempty"` // from 1
	Digests  []string `json:"digests,omitempty"`  // of the latest revisions, the oldest first
}

const maxDigests = 1000

// with returns the history after a run whose result has this digest.
func (h history) with(digest string) history {
	if h.digestOf(h.Revision) == digest {
		return h
	}
	kept := h.Digests[max(0, len(h.Digests)-maxDigests+1):]
	return history{h.Revision + 1, append(slices.Clip(kept), digest)}
}

// digestOf returns "" for a revision that h does not have.
func (h history) digestOf(revision int) string {
	age := h.Revision - revision
	if age < 0 || age >= len(h.Digests) {
		return ""
	}
	return h.Digests[len(h.Digests)-1-age]
}

// includes reports whether h has passed through the last revision of earlier, or may have.
func (h history) includes(earlier history) bool {
	isForgotten := earlier.Revision <= h.Revision-len(h.Digests)
	return isForgotten || h.digestOf(earlier.Revision) == earlier.digestOf(earlier.Revision)
}

// repeats returns the latest earlier revision that equals the last one, or 0.
func (h history) repeats() int {
	for revision := h.Revision - 1; h.digestOf(revision) != ""; revision-- {
		if h.digestOf(revision) == h.digestOf(h.Revision) {
			return revision
		}
	}
	return 0
}

var certificateIDs = lazyregexp.New(` certificate=[A-Z2-7]{26,}`)

// digestOfBundles leaves out the contents of the certificates of nodes and users, so that a renewal
// outdates no copy.
func digestOfBundles(bundles []*bundle) string {
	var all strings.Builder
	for _, b := range bundles {
		for _, f := range b.Files {
			fmt.Fprintln(&all, b.Machine, f.Path, f.Readers)
			if f.Path == usersPath { // without the random IDs, so that an older description is recognized
				fmt.Fprintln(&all, checksum(certificateIDs().ReplaceAllString(f.content, "")))
			} else if !strings.HasSuffix(f.Path, ".pem") {
				fmt.Fprintln(&all, f.SHA256)
			}
		}
	}
	return checksum(all.String())[:16]
}

// loadRecord returns an empty record at the first run.
func (s *secrets) loadRecord(bundles *bundleDir) (*record, error) {
	text, exists, err := s.read(recordName)
	if err != nil {
		return nil, err
	}
	r := &record{Shards: map[string]int{}}
	if exists {
		err = json.Unmarshal([]byte(text), r)
	} else if err := r.recover(filepath.Join(s.dir, "nodes"), bundles); err != nil {
		return nil, err
	}
	if err == nil {
		err = r.parse()
	}
	if err != nil {
		return nil, fmt.Errorf("%s is corrupt: %w; restore it from a copy, or delete it",
			filepath.Join(s.dir, recordName), err)
	}
	return r, nil
}

// recover fills r from what 0.6.0 has left. A node whose bundle is missing counts as one of shard 0.
func (r *record) recover(nodeCertDir string, bundles *bundleDir) error {
	certs, err := os.ReadDir(nodeCertDir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, cert := range certs {
		host, isCert := strings.CutSuffix(cert.Name(), ".pem")
		if !isCert || host == "" || host[0] == '.' {
			continue
		}
		b := bundles.read(host)
		settings, _ := parseConfig(b.text(configPath)) // without a bundle, it has no settings
		r.Shards[host], _ = strconv.Atoi(settings.text("shard"))
		if b.has(usersPath) {
			r.Users, r.Quotas = b.text(usersPath), b.text(quotasPath)
		}
	}
	return nil
}

func (r *record) parse() (err error) {
	if r.Rotation != "" && !slices.Contains(rotationSteps, r.Rotation) || r.Revision < len(r.Digests) {
		return errors.New("its fields are invalid")
	}
	for line := range strings.Lines(strings.TrimPrefix(r.Quotas, header)) {
		q, err := quotafile.ParseLine(strings.TrimSpace(line))
		if err != nil {
			return err
		}
		r.quotas = append(r.quotas, q)
	}
	r.users, err = auth.ParseUsers(r.Users)
	return err
}

// nextRecord returns the record of this run.
func (p *plan) nextRecord() *record {
	last, users := p.secrets.last, p.secrets.users
	next := &record{
		history: last.with(digestOfBundles(p.bundles)), Shards: map[string]int{}, Rotation: p.secrets.rotation,
		Users: usersText(users), Quotas: quotasText(p.quotas),
	}
	for _, n := range p.nodes {
		next.Shards[n.host] = n.shard
	}
	if p.secrets.dropsAuthority {
		return next
	}
	names := slices.Clone(last.FormerUsers)
	for _, user := range last.users {
		names = append(names, user.Name)
	}
	next.FormerUsers = slices.DeleteFunc(names, func(name string) bool { return findUser(users, name) != nil })
	return next
}

func (s *secrets) saveRecord(r *record) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return s.update(recordName, string(text)+"\n")
}

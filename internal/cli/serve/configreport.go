package serve

import (
	"os"
	"os/user"
	"slices"
	"time"

	"weensydb/internal/backend/config/quotafile"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/node/httpapi"
	"weensydb/internal/server/host"
)

// ConfigRoute is where the HTTP listener serves a ConfigReport as JSON, to users with the admin right.
const ConfigRoute = httpapi.ConfigPath

// A ConfigReport says with which configuration a server runs. A node that waits for its cluster has one too.
type ConfigReport struct {
	File    string   `json:"file"`    // the SHA-256 of the --config file as it is now, in hexadecimal
	Restart []string `json:"restart"` // the settings that take full effect only at the next start

	// Digests of what the server has loaded.
	Users    string `json:"users"`     // see auth.DigestOfUsers
	Quotas   string `json:"quotas"`    // see quotafile.Digest
	ClientCA string `json:"client_ca"` // see auth.DigestOfCertificates

	ReloadFailed bool   `json:"reload_failed"`
	KeyGroup     string `json:"key_group"` // the name of the Unix group of --tls-key, if it is known

	// Only once the server has loaded its data.
	Serving          bool             `json:"serving"`
	QuotaUsage       map[string]int64 `json:"quota_usage,omitempty"`    // by prefix: the bytes that count against it
	ArchiveAgeMillis *int64           `json:"archive_age_ms,omitempty"` // of the newest moment that an archive has
}

// configReport may be called from any goroutine.
func (p *process) configReport() ConfigReport {
	p.reporting.Lock()
	defer p.reporting.Unlock()
	guard := p.guard()
	r := ConfigReport{
		Restart: []string{}, Users: guard.UsersDigest(), Quotas: (*quotafile.File)(p.Config.Quotas).Digest(),
		ReloadFailed: p.reloadFailed(),
	}
	if p.started.path != "" {
		r.compareFile(p.started)
	}
	var droppedCA bool
	r.ClientCA, droppedCA = guard.ClientCAs()
	if droppedCA && !slices.Contains(r.Restart, "tls-client-ca") {
		r.Restart = append(r.Restart, "tls-client-ca")
		slices.Sort(r.Restart)
	}
	if guard.HasTLS() {
		files, _ := guard.Settings()
		r.KeyGroup = groupOf(files.TLSKey)
	}
	if db := p.opened.Load(); db != nil {
		r.addData(db.host)
	}
	return r
}

// compareFile reads the file of --config again.
func (r *ConfigReport) compareFile(started configFile) {
	info, err := os.Stat(started.path)
	if err != nil || !info.Mode().IsRegular() { // a pipe could block
		r.ReloadFailed = true
		return
	}
	now, err := decodeConfig(started.path)
	r.File = now.checksum
	if err != nil {
		r.ReloadFailed = true
		return
	}
	r.Restart = append(r.Restart, NeedRestart(started.content, now.content)...)
}

func (r *ConfigReport) addData(db *host.Host) {
	r.Serving = true
	r.QuotaUsage = map[string]int64{}
	for _, u := range db.Counters().Quotas {
		r.QuotaUsage[u.Prefix] = u.Unevictable
	}
	backups := db.ServerConfig().Health.Backups
	if backups == nil { // a cache
		return
	}
	if archived := backups.Record().Archived; archived != 0 {
		r.ArchiveAgeMillis = new(max(0, time.Now().UnixMilli()-archived))
	}
}

// groupOf returns the name of a file's group, or "" if it is unknown.
func groupOf(path string) string {
	info, err := os.Stat(path)
	if err != nil {
		return ""
	}
	group, err := user.LookupGroupId(disk.GroupID(info))
	if err != nil {
		return ""
	}
	return group.Name
}

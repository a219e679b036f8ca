package serve

// ConfigRoute is where the HTTP listener serves a ConfigReport as JSON, to users with the admin right.
const ConfigRoute = "/admin/config"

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

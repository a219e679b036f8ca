package weensydb

import (
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config"
	"weensydb/internal/base/sys/disk"
)

// SecurityFiles names the files that secure a database's listeners. Any may be empty.
// docs/security.md describes them.
type SecurityFiles struct {
	// TLSCert and TLSKey are the server's certificate chain and private key, in PEM
	// format. With them, every TCP connection uses TLS.
	TLSCert, TLSKey string

	// TLSClientCA holds CA certificates in PEM format. With it, every TLS client must
	// present a certificate that one of them has issued.
	TLSClientCA string

	// AuthFile holds users, as "weensydb user add" writes them. With it, every
	// connection must log in.
	AuthFile string

	// PasswordFile is an alternative to AuthFile in memcached's format: lines of
	// user:password. These users have all rights.
	PasswordFile string
}

// Security is the certificates and users of a server; see Config.Security. It applies to network
// clients, not to the methods of DB. It has two methods, which are safe for concurrent use:
//
//	Reload() error
//	Warnings() []string
//
// Reload reads the files again. New certificates apply to new connections, and changes to users
// apply to open connections too. After an error, only what the invalid files hold is unchanged.
// Warnings returns what an operator should know about the files, such as that a certificate is
// about to expire.
type Security = config.Security

// LoadSecurity reads the files, and reports the errors in all of them.
func LoadSecurity(f SecurityFiles) (*Security, error) {
	for _, path := range []*string{&f.TLSCert, &f.TLSKey, &f.TLSClientCA, &f.AuthFile, &f.PasswordFile} {
		*path = disk.Anchor(*path)
	}
	g, err := auth.Load(auth.Files(f))
	return (*Security)(g), err
}

package session

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"io"

	"weensydb/internal/backend/auth"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
)

// Access holds the TLS and login flags for one server. Package grammar adds them to
// every command that has --server; a command with a second server embeds them with a prefix.
// The variables of the key pair differ from the flags because serve uses WEENSYDB_TLS_CERT
// and WEENSYDB_TLS_KEY for its own. The TOML keys are those of the proxy's file.
type Access struct {
	TLS           *bool  `toml:"tls" name:"tls" negatable:"" env:"TLS" help:"Use TLS. The other TLS flags imply it."`
	TLSCA         string `toml:"tls-ca" name:"tls-ca" placeholder:"F" env:"TLS_CA" help:"CA certificates that verify the server, instead of the system's."`
	TLSCert       string `toml:"tls-cert" name:"tls-cert" placeholder:"F" env:"TLS_CLIENT_CERT" help:"Client certificate, for mutual TLS."`
	TLSKey        string `toml:"tls-key" name:"tls-key" placeholder:"F" env:"TLS_CLIENT_KEY" help:"Its private key, unless the certificate file holds it."`
	TLSServerName string `toml:"tls-server-name" name:"tls-server-name" placeholder:"NAME" env:"TLS_SERVER_NAME" help:"Name expected in the server's certificate. Default: the host in the address."`
	User          string `toml:"user" placeholder:"NAME" env:"USER" help:"User to log in as."`
	PasswordFile  string `toml:"password-file" placeholder:"F" env:"PASSWORD_FILE" help:"File with the password. Default: ${password}, or else a prompt at the terminal."`
}

// maxSecretFile limits the files of Access, in bytes. A system's CA bundle has about 200 KiB.
const maxSecretFile = 4 << 20

// Security returns the settings for the command's own server. They are loaded once per
// session, so a prompt or a transaction keeps those of its command line.
func (s *Session) Security() (remote.Security, error) {
	if s.security == nil {
		security, err := s.Load(s.Access, "")
		if err != nil {
			return security, err
		}
		s.security = &security
	}
	return *s.security, nil
}

// Load reads the files and the password that a names. prefix is that of its flags, such as
// "from-".
func (s *Session) Load(a Access, prefix string) (security remote.Security, err error) {
	security.Prefix, security.User = prefix, a.User
	if security.TLS, err = a.loadTLS("--"+prefix, s.Stderr); err != nil {
		return security, err
	}
	if a.User != "" {
		security.Password, err = s.password(a, prefix)
	} else if a.PasswordFile != "" {
		err = exit.Misused("--%spassword-file needs --%[1]suser", prefix)
	}
	if err != nil {
		return security, err
	}
	if err := security.Check(""); err != nil {
		return security, exit.Misused("--%suser: %w", prefix, err)
	}
	return security, nil
}

// loadTLS returns nil if TLS is off. dashes is what the names of the flags begin with.
func (a Access) loadTLS(dashes string, warnings io.Writer) (*tls.Config, error) {
	on := cmp.Or(a.TLSCA, a.TLSCert, a.TLSKey, a.TLSServerName) != ""
	if a.TLS != nil {
		on = *a.TLS
	}
	if !on {
		return nil, nil
	}
	// memcached 1.6.18 stalls if a pipelined value spans two records, so they are kept large.
	config := &tls.Config{ServerName: a.TLSServerName, DynamicRecordSizingDisabled: true}
	if a.TLSCA != "" {
		pem, err := readSecret(dashes+"tls-ca", a.TLSCA)
		if err != nil {
			return nil, err
		}
		certs, skipped := auth.ParseCertificates(pem)
		if len(certs) == 0 {
			return nil, exit.Misused("%stls-ca: %s %w", dashes, a.TLSCA, skipped[0])
		}
		if config.RootCAs = auth.Pool(certs); len(skipped) > 0 {
			fmt.Fprintln(warnings, textio.Line(fmt.Sprintf("weensydb: warning: %stls-ca: %s %v; it is skipped", dashes, a.TLSCA, skipped[0])))
		}
	}
	if a.TLSCert == "" && a.TLSKey != "" {
		return nil, exit.Misused("%stls-key needs %[1]stls-cert", dashes)
	}
	if a.TLSCert != "" {
		pair, err := a.loadKeyPair(dashes)
		if err != nil {
			return nil, err
		}
		// Also if the server asks for another issuer: its answer then says what is wrong.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	return config, nil
}

func (a Access) loadKeyPair(dashes string) (tls.Certificate, error) {
	read := func(name string) (string, error) { return textio.ReadFile(name, maxSecretFile) }
	pair, err := auth.KeyPair(a.TLSCert, cmp.Or(a.TLSKey, a.TLSCert), read)
	if err != nil {
		return pair, exit.Misused("%stls-cert and %[1]stls-key: %w", dashes, err)
	}
	return pair, nil
}

func readSecret(flag, name string) (string, error) {
	text, err := textio.ReadFile(name, maxSecretFile)
	if err != nil {
		return "", exit.Misused("%s: %w", flag, err)
	}
	return text, nil
}

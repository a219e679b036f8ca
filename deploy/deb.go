package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
)

const description = `key-value database for memcached clients
WeensyDB speaks the memcached text, meta and binary protocols, and adds
durable writes, transactions, locks with fencing tokens and message queues.
This package has the server, the command-line client and systemd services
for the server and for continuous backup.`

// deb builds the Debian package for t.
func (r *release) deb(t target, program file, docs []file, work string) (name string, content []byte, err error) {
	debian := func(name string) string { return filepath.Join(r.source, "deploy", "debian", name) }
	info := &nfpm.Info{
		Name: "weensydb", Arch: t.arch, Section: "database", Priority: "optional",
		// In Debian's order, 1.2.3~rc.1 precedes 1.2.3.
		Version: strings.Replace(r.version, "-", "~", 1), VersionSchema: "none",
		Maintainer: "The WeensyDB authors", Description: description, MTime: r.time,
	}
	info.Recommends = []string{"ca-certificates"} // for an archive in S3
	info.Scripts = nfpm.Scripts{PostInstall: debian("postinst"), PreRemove: debian("prerm"), PostRemove: debian("postrm")}
	add := func(kind string, f file) {
		info.Contents = append(info.Contents, &files.Content{
			Type: kind, Source: f.source, Destination: f.name, FileInfo: &files.ContentFileInfo{Mode: f.mode},
		})
	}
	add(files.TypeFile, file{"/usr/bin/weensydb", program.source, program.mode})
	add(files.TypeFile, file{"/usr/lib/systemd/system/weensydb.service", debian("weensydb.service"), 0o644})
	add(files.TypeFile, file{"/usr/lib/systemd/system/weensydb-archive.service", debian("weensydb-archive.service"), 0o644})
	add(files.TypeConfig, file{"/etc/weensydb/weensydb.toml", debian("weensydb.toml"), 0o644})
	add(files.TypeConfig, file{"/etc/weensydb/archive.env", debian("archive.env"), 0o600})
	// Other programs read these, and a minimized system omits the copies in /usr/share/doc.
	for _, name := range []string{"alerts.yml", "dashboard.json"} {
		add(files.TypeFile, file{"/usr/share/weensydb/" + name, filepath.Join(r.source, "deploy", name), 0o644})
	}
	add(files.TypeFile, file{"/usr/share/doc/weensydb/copyright", filepath.Join(r.source, "LICENSE"), 0o644})
	for _, f := range docs {
		add(files.TypeFile, file{"/usr/share/doc/weensydb/" + f.name, f.source, f.mode})
	}
	scripts, err := r.completions(work)
	if err != nil {
		return "", nil, err
	}
	for _, f := range scripts {
		add(files.TypeFile, f)
	}
	var out bytes.Buffer
	err = deb.Default.Package(nfpm.WithDefaults(info), &out)
	return fmt.Sprintf("weensydb_%s_%s.deb", r.version, t.arch), out.Bytes(), err
}

// completions has the program, built for this machine, print its completion scripts.
func (r *release) completions(work string) (scripts []file, err error) {
	program, err := r.compile(target{runtime.GOOS, runtime.GOARCH}, work)
	if err != nil {
		return nil, err
	}
	for _, c := range []struct{ shell, name, suffix string }{
		{"bash", "/usr/share/bash-completion/completions/weensydb", ""},
		{"fish", "/usr/share/fish/vendor_completions.d/weensydb.fish", ""},
		// zsh runs the file as the first call of the function, so it must also complete.
		{"zsh", "/usr/share/zsh/vendor-completions/_weensydb", "_weensydb \"$@\"\n"},
	} {
		script, err := exec.Command(program.source, "completion", c.shell).Output()
		if err != nil {
			return nil, fmt.Errorf("weensydb completion %s: %w", c.shell, err)
		}
		f := file{c.name, filepath.Join(work, c.shell), 0o644}
		if err := os.WriteFile(f.source, append(script, c.suffix...), f.mode); err != nil {
			return nil, err
		}
		scripts = append(scripts, f)
	}
	return scripts, nil
}

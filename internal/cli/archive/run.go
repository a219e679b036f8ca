package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"weensydb/internal/archive"
	"weensydb/internal/archive/archiver"
	"weensydb/internal/archive/logstream"
	"weensydb/internal/archive/s3"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/node/httpapi/metrics"
)

// RunCommand is the archiver.
type RunCommand struct {
	Location
	session.Target
	Interval     time.Duration `placeholder:"D" default:"1s" env:"WEENSYDB_ARCHIVE_INTERVAL" help:"How often to store new writes."`
	BaseEvery    time.Duration `placeholder:"D" default:"6h" env:"WEENSYDB_ARCHIVE_BASE_EVERY" help:"How often to store a base, which is a full backup."`
	Keep         time.Duration `placeholder:"D" default:"7d" env:"WEENSYDB_ARCHIVE_KEEP" help:"How far back a restore must reach. Older objects are deleted."`
	Recipient    []string      `placeholder:"AGE_KEY" sep:"none" env:"WEENSYDB_ARCHIVE_RECIPIENT" help:"Encrypt for this public key of age. Repeat it for a spare key."`
	NoEncryption bool          `env:"-" help:"Continue an encrypted archive without encryption."`
	SingleWriter bool          `env:"WEENSYDB_ARCHIVE_SINGLE_WRITER" help:"Accept a service without conditional writes, or a file system without hard links. Never run two archivers on it."`
	HTTP         string        `name:"http" placeholder:"ADDR" env:"WEENSYDB_ARCHIVE_HTTP" help:"Serve /metrics at this address, without TLS or a login."`
}

// Help returns the detailed help text.
func (*RunCommand) Help() string {
	return `The archiver runs until it is stopped, and reconnects by itself, for which it reads its password file and TLS files again. Its user needs the admin right. During an outage of the archiver or the archive, the servers keep their log for a day, up to twice their --memory. --retain-log can keep more.

The archiver records each directory that it uses in $XDG_STATE_HOME/weensydb, or else in ~/.local/state/weensydb. It refuses to start if such a directory has lost its archive, as when a disk is not mounted.

A base can make the server take a snapshot, which replaces its older data. To rescue data that was deleted before there was an archive, copy the data directory first.`
}

// minInterval limits the rate of requests, in the interest of the server and the Store.
const minInterval = 10 * time.Millisecond

// configure checks the flags. given are the names of those on the command line.
func (c *RunCommand) configure(s *session.Session, given []string) (config archiver.Config, err error) {
	config = archiver.Config{
		Timeout: c.Timeout, Interval: c.Interval, BaseEvery: c.BaseEvery, Keep: c.Keep,
		NoEncryption: c.NoEncryption, SingleWriter: c.SingleWriter,
		Log: slog.New(slog.NewTextHandler(s.Stderr, nil)), Now: time.Now,
	}
	switch {
	case c.Interval < minInterval || c.Interval > time.Minute:
		return config, exit.Misused("--interval must be between %v and 1m", minInterval)
	case c.BaseEvery < time.Second:
		return config, exit.Misused("--base-every must be at least 1s")
	case c.Timeout < 2*time.Second:
		return config, exit.Misused("--timeout must be at least 2s")
	}
	if err := session.Above0("--keep", c.Keep); err != nil {
		return config, err
	}
	if config.Recipients, err = c.recipients(slices.Contains(given, "recipient"), config.Log); err != nil {
		return config, err
	}
	if config.Store, err = c.open(); err != nil {
		return config, err
	}
	if dir, ok := config.Store.(archive.Dir); ok {
		if err := c.checkDirectory(dir, given, config.Log); err != nil {
			return config, err
		}
		config.Store = archive.Pin(dir)
		config.Prepared = func() {
			path, _ := filepath.Abs(c.URL)
			if err := remember(path); err != nil {
				config.Log.Info("cannot record the archive's directory, so a restart will not notice if it is unmounted", "error", err)
			}
		}
	}
	first, err := s.Security()
	server := cmp.Or(c.Server, remote.DefaultWeensy)
	config.Dial = func(ctx context.Context) (net.Conn, error) {
		security, unreadable := s.Reload(first)
		conn, err := dial(ctx, security, server, c.Timeout)
		if err != nil && unreadable != nil {
			err = fmt.Errorf("%w (with the settings from the start, because %v)", err, unreadable)
		}
		return conn, err
	}
	return config, err
}

// recipients parses the keys of --recipient, or else of its variable. Each value may be a list with commas.
func (c *RunCommand) recipients(isFlag bool, log *slog.Logger) (none archive.Recipients, _ error) {
	const variable = "WEENSYDB_ARCHIVE_RECIPIENT"
	if value, isSet := os.LookupEnv(variable); isSet && value == "" && !isFlag {
		if !c.NoEncryption {
			log.Warn(variable + " is empty, so the archive is not encrypted")
		}
		return none, nil
	}
	var keys []string
	for _, value := range c.Recipient {
		if value == "" {
			return none, exit.Misused("--recipient is empty: give a public key of age, or omit the flag to store plain data")
		}
		keys = append(keys, strings.Split(strings.TrimSuffix(value, ","), ",")...)
	}
	if c.NoEncryption && len(keys) > 0 {
		return none, exit.Misused("--no-encryption and --recipient exclude each other")
	}
	recipients, err := archive.ParseRecipients(keys)
	if err != nil {
		return none, exit.Misused("--recipient: %w", err)
	}
	return recipients, nil
}

// checkDirectory looks for signs that the archive is not meant to be on the local disk. Variables can be set for
// other programs, so only a flag is reason enough to refuse.
func (c *RunCommand) checkDirectory(dir archive.Dir, given []string, log *slog.Logger) error {
	hasS3Flag := slices.ContainsFunc(given, func(name string) bool { return strings.HasPrefix(name, "s3-") })
	hasS3Variable := len(c.s3Flags()) > 0 || s3.HasCredentialVariable()
	mayBeBucket := !filepath.IsAbs(c.URL) && !strings.HasPrefix(c.URL, ".")
	_, absent := os.Stat(c.URL)
	path, _ := filepath.Abs(c.URL)
	switch {
	case hasS3Flag && mayBeBucket && errors.Is(absent, fs.ErrNotExist):
		return exit.Misused("the S3 flags need a bucket: write s3://%s, or ./%[1]s for a directory", c.URL)
	case hasS3Flag || hasS3Variable && mayBeBucket:
		log.Warn("the archive is a directory, so the settings for S3 are ignored; a bucket is s3://BUCKET/PATH", "directory", path)
	}
	if !errors.Is(archive.Check(context.Background(), dir), archive.ErrNoArchive) {
		return nil
	}
	if known := findKnown(path); known != "" { // a restart can help, so this is no configuration error
		return exit.Refused("the archive in %s is missing: mount its file system, or delete %s to begin a new one", path, known)
	}
	log.Info("the directory has no archive yet", "directory", path)
	return nil
}

// Run executes the command.
func (c *RunCommand) Run(s *session.Session, line *kong.Context) error {
	exit.AbortOnCrash()
	var given []string
	for _, element := range line.Path {
		if element.Flag != nil {
			given = append(given, element.Flag.Name)
		}
	}
	config, err := c.configure(s, given)
	if err != nil {
		return err
	}
	ctx, stop := interruptible()
	defer stop()
	a := archiver.New(config)
	if c.HTTP != "" {
		listener, err := net.Listen("tcp", c.HTTP)
		if _, malformed := errors.AsType[*net.AddrError](err); malformed {
			return exit.Misused("--http: %w", err)
		}
		if err != nil { // a restart can help, as when the address or DNS is late at boot
			return exit.Refused("--http: %w", err)
		}
		server := metrics.Serve(listener, metrics.NewArchiverRegistry(a), http.NewServeMux(), a.Log)
		defer server.Close()
	}
	switch err := a.Run(ctx); {
	case errors.Is(err, archiver.ErrEncrypted):
		return exit.Misused("%w: give --recipient, or --no-encryption to store plain data from now on", err)
	case errors.Is(err, archive.ErrUnconditional) || errors.Is(err, archive.ErrUnsuitable):
		return exit.Misused("%s: %w", c.URL, err)
	case errors.Is(err, archive.ErrOccupied) || errors.Is(err, archive.ErrFormat):
		return exit.Misused("%s: %w", c.URL, err)
	default:
		return err
	}
}

// A refusal is an error of a connection that only the user can correct.
type refusal struct{ error }

func (r refusal) Unwrap() error      { return r.error }
func (refusal) Is(target error) bool { return target == logstream.ErrRefused }

// dial marks the failures that waiting does not change.
func dial(ctx context.Context, security remote.Security, server string, timeout time.Duration) (net.Conn, error) {
	client, err := security.DialContext(ctx, server, timeout)
	switch {
	case err == nil:
		return client, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case exit.Code(err) != exit.CodeUnreachable:
		return nil, refusal{err}
	}
	return nil, err
}

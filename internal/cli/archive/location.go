package archive

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"filippo.io/age"

	"weensydb/internal/archive"
	"weensydb/internal/archive/s3"
	"weensydb/internal/cli/exit"
	"weensydb/internal/textio"
)

// Location holds the argument and the flags that select an archive. Commands embed it.
type Location struct {
	URL            string `arg:"" name:"URL" help:"The archive: a directory, or s3://BUCKET/PATH."`
	S3Endpoint     string `name:"s3-endpoint" placeholder:"URL" env:"WEENSYDB_S3_ENDPOINT,AWS_ENDPOINT_URL_S3,AWS_ENDPOINT_URL" group:"S3:" help:"Address of a service other than Amazon S3, such as https://s3.example.com."`
	S3Region       string `name:"s3-region" placeholder:"NAME" env:"WEENSYDB_S3_REGION,AWS_REGION,AWS_DEFAULT_REGION" group:"S3:" help:"Region of the bucket. Default: ask the service."`
	S3InstanceRole bool   `name:"s3-instance-role" env:"WEENSYDB_S3_INSTANCE_ROLE" group:"S3:" help:"Get credentials from the metadata service of the machine or container."`
}

// open returns the store, without accessing it.
func (l *Location) open() (archive.Store, error) {
	switch scheme, _, isURL := strings.Cut(l.URL, "://"); {
	case strings.HasPrefix(l.URL, s3.Scheme):
		bucket, err := s3.Open(s3.Config{URL: l.URL, Endpoint: l.S3Endpoint, Region: l.S3Region, InstanceRole: l.S3InstanceRole})
		if err != nil {
			return nil, exit.Misused("%w", err)
		}
		return bucket, nil
	case isURL:
		return nil, exit.Misused("%s:// is not supported: an archive is a directory, or s3://BUCKET/PATH", scheme)
	case l.URL == "" || strings.HasPrefix(l.URL, "s3:"):
		return nil, exit.Misused("an archive is a directory, or s3://BUCKET/PATH")
	}
	if info, err := os.Stat(l.URL); err == nil && !info.IsDir() {
		return nil, exit.Misused("%s is a file: an archive is a directory, or s3://BUCKET/PATH", l.URL)
	}
	return archive.Dir(l.URL), nil
}

// flags returns the flags that another command needs for the same archive.
func (l *Location) flags() (words []string) {
	if !strings.HasPrefix(l.URL, s3.Scheme) {
		return nil
	}
	if l.S3Endpoint != "" {
		words = append(words, "--s3-endpoint", l.S3Endpoint)
	}
	if l.S3Region != "" {
		words = append(words, "--s3-region", l.S3Region)
	}
	if l.S3InstanceRole {
		words = append(words, "--s3-instance-role")
	}
	return words
}

// databases returns the database with an identity, or all of them if id is empty. There is at least one.
func (l *Location) databases(ctx context.Context, id string, keyFiles []string) ([]*archive.Database, error) {
	keys, err := loadKeys(keyFiles)
	if err != nil {
		return nil, err
	}
	store, err := l.open()
	if err != nil {
		return nil, err
	}
	if err := archive.Check(ctx, store); errors.Is(err, archive.ErrNoArchive) || errors.Is(err, archive.ErrFormat) {
		return nil, fmt.Errorf("%s: %w", l.URL, err)
	} else if err != nil {
		return nil, err
	}
	identities, err := archive.Identities(ctx, store)
	switch {
	case err != nil:
		return nil, err
	case len(identities) == 0:
		return nil, exit.Refused("%s: the archive has no segments yet", l.URL)
	case id != "" && !slices.Contains(identities, id):
		return nil, exit.Refused("%s has no database %s, only %s", l.URL, id, strings.Join(identities, ", "))
	case id != "":
		identities = []string{id}
	}
	var databases []*archive.Database
	for _, identity := range identities {
		databases = append(databases, &archive.Database{Store: store, Identity: identity, Keys: keys})
	}
	return databases, nil
}

// maxKeyFile limits a file of private keys, in bytes.
const maxKeyFile = 64 << 10

// loadKeys reads files as age-keygen writes them. Its errors do not quote their content.
func loadKeys(files []string) ([]age.Identity, error) {
	var keys []age.Identity
	for _, name := range files {
		if strings.Contains(strings.ToUpper(name), "AGE-SECRET-KEY-") {
			return nil, exit.Misused("--key-file takes the name of a file, not the private key itself")
		}
		text, err := textio.ReadFile(name, maxKeyFile)
		if err != nil {
			return nil, exit.Misused("--key-file: %w", err)
		}
		var lines []string
		for line := range strings.Lines(text) {
			lines = append(lines, strings.TrimSpace(line))
		}
		parsed, err := age.ParseIdentities(strings.NewReader(strings.Join(lines, "\n")))
		if err != nil {
			return nil, exit.Misused("--key-file %s is empty, damaged or not from age-keygen: "+
				"each line must be a comment or a complete private key, which begins with AGE-SECRET-KEY-", name)
		}
		keys = append(keys, parsed...)
	}
	return keys, nil
}

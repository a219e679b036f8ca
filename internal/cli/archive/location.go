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
	"weensydb/internal/backend/auth"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
)

// Location holds the argument and the flags that select an archive. Commands embed it.
type Location struct {
	URL            string `arg:"" name:"URL" help:"The archive: a directory, or s3://BUCKET/PATH."`
	S3Endpoint     string `name:"s3-endpoint" placeholder:"URL" env:"WEENSYDB_S3_ENDPOINT,AWS_ENDPOINT_URL_S3,AWS_ENDPOINT_URL" group:"S3:" help:"Address of a service other than Amazon S3, such as https://s3.example.com."`
	S3Region       string `name:"s3-region" placeholder:"NAME" env:"WEENSYDB_S3_REGION,AWS_REGION,AWS_DEFAULT_REGION" group:"S3:" help:"Region of the bucket. Default: ask the service."`
	S3InstanceRole bool   `name:"s3-instance-role" env:"WEENSYDB_S3_INSTANCE_ROLE" group:"S3:" help:"Get credentials from the metadata service of the machine or container."`

	S3VirtualHosted bool   `name:"s3-virtual-hosted" env:"WEENSYDB_S3_VIRTUAL_HOSTED" group:"S3:" help:"Address the bucket as BUCKET.HOST instead of HOST/BUCKET."`
	S3CA            string `name:"s3-ca" placeholder:"F" env:"WEENSYDB_S3_CA" group:"S3:" help:"CA certificates that verify the service, besides the system's."`
	S3SSE           string `name:"s3-sse" placeholder:"METHOD" env:"WEENSYDB_S3_SSE" group:"S3:" help:"Ask for server-side encryption of new objects: AES256 or aws:kms."`
	S3SSEKMSKey     string `name:"s3-sse-kms-key" placeholder:"ID" env:"WEENSYDB_S3_SSE_KMS_KEY" group:"S3:" help:"The KMS key for server-side encryption. Implies --s3-sse aws:kms."`
}

// open returns the store, without accessing it.
func (l *Location) open() (archive.Store, error) {
	switch scheme, _, isURL := strings.Cut(l.URL, "://"); {
	case strings.HasPrefix(l.URL, s3.Scheme):
		bucket, err := l.openBucket()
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

func (l *Location) openBucket() (*s3.Bucket, error) {
	config := s3.Config{
		URL: l.URL, Endpoint: l.S3Endpoint, Region: l.S3Region, InstanceRole: l.S3InstanceRole,
		VirtualHosted: l.S3VirtualHosted, Encryption: l.S3SSE, KMSKey: l.S3SSEKMSKey,
	}
	if l.S3CA != "" {
		text, err := textio.ReadFile(l.S3CA, maxCAFile)
		if err != nil {
			return nil, fmt.Errorf("--s3-ca: %w", err)
		}
		var skipped []error
		if config.CAs, skipped = auth.ParseCertificates(text); len(config.CAs) == 0 {
			return nil, fmt.Errorf("--s3-ca: %s %w", l.S3CA, skipped[0])
		}
	}
	return s3.Open(config)
}

// maxCAFile limits the file of --s3-ca, in bytes. A system's bundle has about 200 KiB.
const maxCAFile = 4 << 20

// flags returns the flags that another command needs for the same archive.
func (l *Location) flags() []string {
	if !strings.HasPrefix(l.URL, s3.Scheme) {
		return nil
	}
	return l.s3Flags()
}

// s3Flags returns the settings for S3 as flags, including those from variables.
func (l *Location) s3Flags() (words []string) {
	for _, flag := range [][]string{
		{"--s3-endpoint", l.S3Endpoint}, {"--s3-region", l.S3Region}, {"--s3-ca", l.S3CA},
		{"--s3-sse", l.S3SSE}, {"--s3-sse-kms-key", l.S3SSEKMSKey},
	} {
		if flag[1] != "" {
			words = append(words, flag...)
		}
	}
	if l.S3InstanceRole {
		words = append(words, "--s3-instance-role")
	}
	if l.S3VirtualHosted {
		words = append(words, "--s3-virtual-hosted")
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

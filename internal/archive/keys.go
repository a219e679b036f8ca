package archive

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"filippo.io/age"
)

// Recipients are the public keys for which bodies and bases are encrypted. The zero value encrypts nothing.
type Recipients struct {
	keys  []age.Recipient
	names []string
}

// ParseRecipients parses public keys, as age-keygen prints them. Its errors do not quote a key, because the
// user may have given a private one.
func ParseRecipients(texts []string) (Recipients, error) {
	texts = slices.Compact(slices.Sorted(slices.Values(texts)))
	if len(texts) > MaxRecipients {
		return Recipients{}, fmt.Errorf("there are more than %d recipients", MaxRecipients)
	}
	var r Recipients
	for _, text := range texts {
		text = strings.TrimSpace(text)
		if strings.HasPrefix(text, "AGE-SECRET-KEY-") {
			return Recipients{}, errors.New("this is a private key; give its public key, which begins with age1")
		}
		//lint:ignore SA1019 age-keygen before 1.4 makes X25519 keys, and existing archives are encrypted for them
		keys, err := age.ParseRecipients(strings.NewReader(text))
		if err != nil || len(keys) != 1 || !strings.HasPrefix(text, "age1") {
			return Recipients{}, errors.New("this is not a public key of age, which begins with age1")
		}
		r.keys = append(r.keys, keys[0])
		r.names = append(r.names, text[:14]+"..."+text[len(text)-8:])
	}
	slices.Sort(r.names)
	_, err := r.encrypt(io.Discard) // age refuses to mix post-quantum keys with others
	return r, err
}

// Names returns the abbreviated keys, as a Header has them.
func (r Recipients) Names() []string { return r.names }

// encrypt returns a writer whose Close ends the encrypted stream.
func (r Recipients) encrypt(to io.Writer) (io.WriteCloser, error) {
	if len(r.keys) == 0 {
		return plainWriter{to}, nil
	}
	return age.Encrypt(to, r.keys...)
}

type plainWriter struct{ io.Writer }

func (plainWriter) Close() error { return nil }

// A KeyError says that an object is encrypted, and that none of the Keys of the Database opens it.
type KeyError struct {
	Recipients []string
	Wrong      bool // there were keys
}

func (e *KeyError) Error() string {
	text := "the archive is encrypted for " + strings.Join(e.Recipients, " and ")
	if e.Wrong {
		return text + ", and no key in --key-file matches"
	}
	return text + ": give the private key with --key-file"
}

// decrypt returns the plain text of an object that was encrypted for recipients, of which there may be none.
func (d *Database) decrypt(from io.Reader, recipients []string) (io.Reader, error) {
	if len(recipients) == 0 {
		return from, nil
	}
	if len(d.Keys) == 0 {
		return nil, &KeyError{Recipients: recipients}
	}
	plain, err := age.Decrypt(from, d.Keys...)
	if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
		return nil, &KeyError{Recipients: recipients, Wrong: true}
	}
	return plain, err
}

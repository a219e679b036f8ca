package setup

import (
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"weensydb/internal/backend/auth"
)

// passwordFile returns the name of a user's password within the directory secrets.
func passwordFile(user string) string { return filepath.Join("users", user+".password") }

// hadPassword reports whether the previous run has used a file as a password. Any other may be meant for the next.
func (s *secrets) hadPassword(name string) bool {
	return slices.ContainsFunc(s.last.users, func(e auth.Entry) bool { return e.Hash != nil && passwordFile(e.Name) == name })
}

// loadUsers sets s.users and s.passwords. It keeps a hash while it fits, so that the bundles stay the same.
func (s *secrets) loadUsers(d *description) error {
	s.users = d.users()
	for _, a := range d.apps {
		if !a.hasPassword {
			continue
		}
		password, err := s.loadPassword(a.Name)
		if err != nil {
			return err
		}
		s.passwords[a.Name] = password
		user, was := findUser(s.users, a.Name), findUser(s.last.users, a.Name)
		if was != nil && was.Hash != nil && was.Hash.Matches([]byte(password)) {
			user.Hash = was.Hash
		} else {
			user.Hash = auth.NewHash([]byte(password), auth.DefaultCost)
		}
	}
	return nil
}

// loadPassword makes a password unless the file has one. Errors do not quote it.
func (s *secrets) loadPassword(user string) (string, error) {
	name := passwordFile(user)
	text, exists, err := s.read(name)
	if err != nil {
		return "", err
	}
	if !exists || s.takesStep && s.rotation == switchStep {
		text = rand.Text() + "\n"
		s.write(name, text)
	}
	isBlank := func(line string) bool { return strings.TrimSpace(line) == "" }
	lines := slices.DeleteFunc(strings.Split(text, "\n"), isBlank)
	password := strings.TrimSuffix(strings.Join(lines, "\n"), "\r")
	err = auth.CheckPassword(password)
	if warning := auth.PasswordWarning(password); err == nil && warning != "" {
		err = fmt.Errorf("the password %s", warning)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w; write one line, or delete the file for a random password",
			filepath.Join(s.dir, name), err)
	}
	return password, nil
}

package setup

import (
	"crypto/x509"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"weensydb/internal/cluster/transport"
)

// The steps that replace all secrets. Machines that are one step apart can still connect to each other.
const (
	addStep    = "add"    // a new CA and a new cluster key are accepted
	switchStep = "switch" // they are used, and the passwords change
	retireStep = "retire" // the old ones are refused
)

// rotationSteps is indexed by transport.RotationStep.
var rotationSteps = []string{addStep, switchStep, retireStep}

// nextAuthorityName holds the new CA and its key. Only the last step replaces ca.crt and ca.key, so that a run that
// is killed leaves a usable CA.
const nextAuthorityName = "ca.next.pem"

// stepAfter also accepts "", which precedes the first rotation.
func stepAfter(step string) string {
	return rotationSteps[(slices.Index(rotationSteps, step)+1)%len(rotationSteps)]
}

func isRotating(step string) bool { return step == addStep || step == switchStep }

// chooseStep sets s.rotation, and s.takesStep unless the run asks for no step or repeats the last one.
func (s *secrets) chooseStep(step string) error {
	s.rotation = s.last.Rotation
	if step == "" || step == s.rotation {
		return nil
	}
	if next := stepAfter(s.rotation); step != next {
		return fmt.Errorf("--rotate %s is out of order: the next step is --rotate %s", step, next)
	}
	s.rotation, s.takesStep = step, true
	return nil
}

// rotateAuthority sets s.ca during a rotation, given the contents of ca.crt and ca.key.
func (s *secrets) rotateAuthority(cert, key string, now time.Time) error {
	next, exists, err := s.read(nextAuthorityName)
	switch {
	case err != nil:
		return err
	case s.takesStep && s.rotation == addStep:
		nextCert, nextKey, err := newAuthority(now)
		if err != nil {
			return err
		}
		next = nextCert + nextKey
		s.write(nextAuthorityName, next)
	case !exists:
		return fmt.Errorf("%s is missing, although a rotation has begun: restore it from a copy, or delete ca.crt and "+
			"ca.key to replace the CA at once", nextAuthorityName)
	}
	s.mayResume = exists
	switch s.rotation {
	case addStep:
		s.ca, err = parseAuthority(cert+"\n"+next, key, now)
	case switchStep:
		s.ca, err = parseAuthority(next+"\n"+cert, next, now)
	case retireStep:
		if s.ca, err = parseAuthority(next, next, now); err == nil {
			s.dropsAuthority, s.mayResume = true, cert == s.ca.trusted
			err = s.writeAuthority()
		}
	}
	return err
}

func (s *secrets) writeAuthority() error {
	key, err := x509.MarshalPKCS8PrivateKey(s.ca.key)
	s.write("ca.key", encodePEM("PRIVATE KEY", key))
	s.write("ca.crt", s.ca.trusted)
	return err
}

// rotateClusterKey keeps a key that a killed run has taken past the step. Any other might be the old key.
func (s *secrets) rotateClusterKey(text string) (string, error) {
	apply := func(step string) (string, error) {
		return transport.RotateKeyText(text, transport.RotationStep(slices.Index(rotationSteps, step)))
	}
	if _, err := apply(stepAfter(s.rotation)); err == nil && s.mayResume {
		return text, nil
	}
	text, err := apply(s.rotation)
	if err != nil {
		return "", fmt.Errorf("it is not ready for --rotate %s: %w; see \"Rotate the key\" in docs/cluster.md", s.rotation, err)
	}
	return text, nil
}

// removeNextAuthority must follow the change of the record.
func (s *secrets) removeNextAuthority() error {
	_, exists, err := s.read(nextAuthorityName)
	if exists && !isRotating(s.rotation) {
		s.changes = append(s.changes, removal(filepath.Join(s.dir, nextAuthorityName)))
	}
	return err
}

// describeRotation says what remains to do.
func (s *secrets) describeRotation(r *report) {
	switch {
	case isRotating(s.rotation):
		r.warn("the old secrets still work; once every machine has its bundle, continue with --rotate %s",
			stepAfter(s.rotation))
	case s.takesStep:
		r.say("retired the old secrets; install the bundles, restart the nodes, and replace your copy of %s", s.dir)
		if len(s.archiveEnv) > 0 {
			r.warn("replace the credentials in %s yourself", filepath.Join(s.dir, "archive.env"))
		}
	}
}

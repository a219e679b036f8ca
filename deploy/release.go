package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/base/version"
)

// A target is an operating system and an architecture, as Go names them.
type target struct{ os, arch string }

func (t target) String() string { return t.os + "/" + t.arch }

const allTargets = "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64,windows/amd64"

// A release says what to build.
type release struct {
	source  string // the root of the repository
	out     string
	version string
	time    time.Time // of every packaged file
	targets []target
}

// validVersion accepts what is both a semantic version and, with ~ for -, a Debian version.
var validVersion = regexp.MustCompile(`^(0|[1-9]\d*)(\.(0|[1-9]\d*)){2}(-[[:alnum:]]+(\.[[:alnum:]]+)*)?(\+[[:alnum:]]+(\.[[:alnum:]]+)*)?$`)

// configure checks the command line and fills in the defaults. It writes help to usage.
func configure(source string, args []string, usage io.Writer) (r *release, err error) {
	r = &release{}
	flags := flag.NewFlagSet("go run -C deploy .", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&r.version, "version", "", "`version` to stamp, such as 1.2.3 (default: from the source and git)")
	flags.StringVar(&r.out, "out", "dist", "output `directory`, relative to the root of the repository")
	targets := flags.String("targets", allTargets, "comma-separated `list` of targets")
	if err := flags.Parse(args); err != nil {
		flags.SetOutput(usage)
		flags.Usage()
		return nil, err
	}
	if flags.NArg() > 0 {
		return nil, fmt.Errorf("unexpected argument %q; to set the version, use -version", flags.Arg(0))
	}
	if r.source, err = filepath.Abs(source); err != nil {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(r.source, "cmd", "weensydb")); err != nil {
		return nil, errors.New("source not found; in the root of the repository, run: go run -C deploy . [flags]")
	}
	if !filepath.IsAbs(r.out) {
		r.out = filepath.Join(r.source, r.out)
	}
	if r.targets, err = parseTargets(*targets); err != nil {
		return nil, err
	}
	given := false
	flags.Visit(func(f *flag.Flag) { given = given || f.Name == "version" })
	if !given {
		r.version = defaultVersion(r.source, version.Released)
	}
	if !validVersion.MatchString(strings.TrimPrefix(r.version, "v")) {
		return nil, fmt.Errorf("invalid version %q: want MAJOR.MINOR.PATCH, such as 1.2.3, 1.2.3-rc.1 or 1.2.3+build.4", r.version)
	}
	r.version = strings.TrimPrefix(r.version, "v")
	r.time, err = sourceTime(r.source)
	return r, err
}

func parseTargets(list string) (targets []target, err error) {
	for name := range strings.SplitSeq(list, ",") {
		if name = strings.TrimSpace(name); !slices.Contains(strings.Split(allTargets, ","), name) {
			return nil, fmt.Errorf("unknown target %q: want one or more of %s", name, allTargets)
		}
		system, arch, _ := strings.Cut(name, "/")
		if t := (target{system, arch}); !slices.Contains(targets, t) {
			targets = append(targets, t)
		}
	}
	return targets, nil
}

// git returns the output of a git command in source. It returns "" if git is missing or
// fails, or if source is not the root of a checkout.
func git(source string, args ...string) string {
	if _, err := os.Stat(filepath.Join(source, ".git")); err != nil {
		return ""
	}
	out, err := exec.Command("git", append([]string{"-C", source}, args...)...).Output()
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(out))
}

// head returns the time and the hash of the current commit.
func head(source string) (at time.Time, hash string, ok bool) {
	var seconds int64
	_, err := fmt.Sscan(git(source, "log", "-1", "--no-show-signature", "--format=%ct %H"), &seconds, &hash)
	return time.Unix(seconds, 0).UTC(), hash, err == nil
}

// defaultVersion is the source's version, for an unchanged checkout of a release. Otherwise a suffix names the
// commit, in a form that sorts by time. Work towards a release sorts before that release.
func defaultVersion(source string, released bool) string {
	name := version.Source
	if !released {
		name += "-dev"
	}
	at, hash, ok := head(source)
	if !ok {
		return name
	}
	snapshot := fmt.Sprintf("%s+git%s.%.7s", name, at.Format("20060102150405"), hash)
	switch {
	case git(source, "status", "--porcelain") != "":
		return snapshot + ".dirty"
	case !released:
		return snapshot
	}
	return name
}

// earliest is the first time that a zip file can represent.
var earliest = time.Date(1980, time.January, 1, 0, 0, 0, 0, time.UTC)

// sourceTime is SOURCE_DATE_EPOCH, or else the time of the commit, or else a constant.
func sourceTime(source string) (time.Time, error) {
	at, _, _ := head(source)
	if text := os.Getenv("SOURCE_DATE_EPOCH"); text != "" {
		seconds, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return time.Time{}, fmt.Errorf("invalid SOURCE_DATE_EPOCH %q: want seconds since 1970", text)
		}
		at = time.Unix(int64(seconds), 0).UTC()
	}
	if at.Before(earliest) {
		return earliest, nil
	}
	return at, nil
}

package repository

import (
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const packagesPage = "docs/dev/packages.md"

var codeSpan = regexp.MustCompile("`([^`]+)`")

// listedPackages returns the directories in the second column of the page's tables. A name that
// starts with a slash continues the last one that does not. One that ends in a slash is no package.
func listedPackages(page string) map[string]bool {
	listed := map[string]bool{}
	for line := range strings.Lines(section(page, "Layers") + section(page, "Other packages")) {
		cells := strings.Split(line, "|")
		if len(cells) < 3 {
			continue
		}
		parent := ""
		for _, span := range codeSpan.FindAllStringSubmatch(cells[2], -1) {
			name := span[1]
			if strings.HasPrefix(name, "/") {
				name = path.Join(parent, name)
			} else {
				parent = name
			}
			if !strings.HasSuffix(name, "/") {
				listed[name] = true
			}
		}
	}
	return listed
}

// modulePackages returns the directories of the main module's packages, whatever their build constraints.
func modulePackages(tree fs.FS) map[string]bool {
	packages := map[string]bool{}
	for _, name := range goFiles(tree) {
		packages[path.Dir(name)] = true
	}
	maps.DeleteFunc(packages, func(dir string, _ bool) bool { return !inMainModule(tree, dir) })
	return packages
}

func inMainModule(tree fs.FS, dir string) bool {
	for ; dir != "."; dir = path.Dir(dir) {
		_, err := fs.Stat(tree, dir+"/go.mod")
		if err == nil || strings.HasPrefix(path.Base(dir), "_") {
			return false
		}
	}
	return true
}

func checkPackagesPage(tree fs.FS) (faults []string) {
	listed := listedPackages(string(mustRead(tree, packagesPage)))
	for dir := range modulePackages(tree) {
		if !listed[dir] {
			faults = append(faults, packagesPage+" does not list "+dir)
		}
		delete(listed, dir)
	}
	for dir := range listed {
		faults = append(faults, packagesPage+" lists "+dir+", which is not a package")
	}
	slices.Sort(faults)
	return faults
}

func TestPackagesPage(t *testing.T) { wantFault(t, checkPackagesPage(repository), "") }

func TestPackagesPageCatches(t *testing.T) {
	for cell, fault := range map[string]string{
		"`.`, `a` (`/x`), `b/` (`/x`)":       "",
		"`.`, `a`, `b/` (`/x`)":              "does not list a/x",
		"`.`, `a` (`/x`, `/y`), `b/` (`/x`)": "lists a/y,",
		"`.`, `a` (`/x`), `b` (`/x`)":        "lists b,",
	} {
		tree := fstest.MapFS{
			packagesPage: {Data: []byte("# P\n\n## Layers\n\n| Layer | " + cell + " | `job` |\n")},
			"f.go":       {}, "a/f.go": {}, "a/x/f.go": {}, "b/x/f_test.go": {}, "other/go.mod": {}, "other/x/f.go": {},
		}
		wantFault(t, checkPackagesPage(tree), fault)
	}
}

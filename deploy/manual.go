package main

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// docs lists the license, the manual, the alert rules and the dashboard, without hidden files. The pages are
// copies in work, without their links to files that are not packaged.
func (r *release) docs(work string) (docs []file, err error) {
	var names []string
	for _, top := range []string{
		"LICENSE", "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "docs", "deploy/alerts.yml", "deploy/dashboard.json",
	} {
		err := fs.WalkDir(os.DirFS(r.source), top, func(name string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() && !strings.Contains(name, "/.") {
				names = append(names, name)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	for _, name := range names {
		f := file{name, filepath.Join(r.source, name), 0o644}
		if path.Ext(name) == ".md" {
			page, err := os.ReadFile(f.source)
			if err != nil {
				return nil, err
			}
			f.source = filepath.Join(work, "manual", name)
			if err := os.MkdirAll(filepath.Dir(f.source), 0o755); err != nil {
				return nil, err
			}
			if err := os.WriteFile(f.source, []byte(unlink(name, string(page), names)), 0o644); err != nil {
				return nil, err
			}
		}
		docs = append(docs, f)
	}
	return docs, nil
}

// codeOrLink matches a code block, a code span, or a Markdown link with its text and file.
var codeOrLink = regexp.MustCompile("(?ms)^```.*?^```$|`[^`]*`|" + `!?\[([^\]]*)\]\(([^)#\s]+)[^)\s]*\)`)

// unlink replaces each link of the named page that leaves the packaged files by its text and the
// file's path in the repository.
func unlink(name, page string, packaged []string) string {
	return codeOrLink.ReplaceAllStringFunc(page, func(match string) string {
		parts := codeOrLink.FindStringSubmatch(match)
		text, link := parts[1], parts[2]
		target := path.Join(path.Dir(name), link)
		if link == "" || strings.Contains(link, ":") || slices.Contains(packaged, target) {
			return match
		}
		if strings.Trim(text, "`") == target {
			return "`" + target + "` (in the source)"
		}
		return text + " (`" + target + "` in the source)"
	})
}

// Package viewer is the web page that shows a trace. The exported file of package trace and
// the live laboratory are both made from it.
//
// page.html and page.css are the layout. The scripts share one scope: run.js indexes a trace,
// filter.js selects its rows, state.js, locks.js, plots.js, raft.js and diagram.js draw, panels.js
// fills the side panels, and page.js moves the cursor.
package viewer

import (
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"io"
	"strings"
	"sync"
	"text/template"
)

//go:embed *.html *.css *.js
var files embed.FS

var layout = sync.OnceValue(func() *template.Template { return template.Must(template.ParseFS(files, "page.html")) })

// Page is one self-contained HTML document.
type Page struct {
	// Text, which is escaped.
	Title, Subtitle, Faults string

	// Source code, which is inserted as it is.
	Trace   string // NDJSON that is safe within HTML; if empty, Code must call show
	Heading string // HTML that replaces the title and subtitle
	Panel   string // HTML of a further panel
	Style   string // further CSS
	Code    string // further JavaScript, which may send requests to the page's origin

	// Static lets Code load scripts from beside the page instead of sending requests, which a page
	// that is opened from a folder cannot do.
	Static bool
}

func (p Page) style() string {
	return Concat(files, "page.css", "locks.css", "plots.css", "raft.css") + p.Style
}

func (p Page) code() string {
	return Concat(files, "run.js", "filter.js", "state.js", "locks.js", "plots.js", "raft.js", "diagram.js", "panels.js", "page.js") + p.Code
}

// Policy returns the page's Content-Security-Policy, which allows no script or style but its own.
func (p Page) Policy() string {
	scripts := hash(p.code())
	if p.Static {
		scripts += " 'self' file:"
	}
	policy := "default-src 'none'; img-src data:; style-src " + hash(p.style()) + "; script-src " + scripts +
		"; base-uri 'none'; form-action 'none'"
	if p.Code != "" && !p.Static {
		policy += "; connect-src 'self'"
	}
	return policy
}

// Write writes the document.
func (p Page) Write(w io.Writer) error {
	policy := p.Policy()
	p.Style, p.Code = p.style(), p.code()
	return layout().Execute(w, struct {
		Page
		Policy string
	}{p, policy})
}

// Concat joins embedded files. Line endings become LF, because a browser converts them before
// it compares a hash.
func Concat(from embed.FS, names ...string) string {
	var all strings.Builder
	for _, name := range names {
		content, err := from.ReadFile(name)
		if err != nil {
			panic(err) // it is embedded
		}
		all.Write(content)
	}
	return strings.ReplaceAll(all.String(), "\r\n", "\n")
}

// hash names a script or a style in a policy.
func hash(content string) string {
	sum := sha256.Sum256([]byte(content))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

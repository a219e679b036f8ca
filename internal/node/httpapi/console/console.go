// Package console serves the web console: static files that call the RPC API from the browser. It
// has no access to the database, so the console can do only what its user could do with curl.
//
// Keys and values are untrusted. The scripts create only text nodes from them, and the content
// security policy makes the browser refuse markup from strings, inline code and other origins.
package console

import (
	"embed"
	"net/http"
	"path"
	"strconv"
	"sync"
)

//go:embed static
var static embed.FS

// files has the contents by name. Reading from static would copy a file for each request.
var files = sync.OnceValue(func() map[string][]byte {
	all := map[string][]byte{}
	entries, _ := static.ReadDir("static")
	for _, e := range entries {
		all[e.Name()], _ = static.ReadFile("static/" + e.Name())
	}
	return all
})

// The patterns of http.ServeMux for the page, and for the files that it loads.
const (
	PagePattern  = "GET /{$}"
	AssetPattern = "GET /console/{name}"
)

var securityHeaders = [...][2]string{
	{"Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"},
	{"Cross-Origin-Opener-Policy", "same-origin"},
	{"Cross-Origin-Resource-Policy", "same-origin"},
	{"Referrer-Policy", "same-origin"},
	{"X-Content-Type-Options", "nosniff"},
	{"X-Frame-Options", "DENY"},
}

// assetTypes does not use package mime, whose answers depend on the machine.
var assetTypes = map[string]string{".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8", ".svg": "image/svg+xml"}

// ServePage is the handler of PagePattern.
func ServePage(w http.ResponseWriter, r *http.Request) {
	serveFile(w, r, "index.html", "text/html; charset=utf-8")
}

// ServeAsset is the handler of AssetPattern.
func ServeAsset(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	serveFile(w, r, name, assetTypes[path.Ext(name)])
}

func serveFile(w http.ResponseWriter, r *http.Request, name, contentType string) {
	content, ok := files()[name]
	if !ok || contentType == "" {
		http.NotFound(w, r)
		return
	}
	for _, h := range securityHeaders {
		w.Header().Set(h[0], h[1])
	}
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(content)))
	w.Write(content)
}

//go:build integration

package httpapi

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/security"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/auth"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
)

func testLogin(t *testing.T, b browser) {
	file := authtest.File(t, "ada pä:ss read,write,admin")
	s := guardedSite(t, auth.Files{AuthFile: file})
	p := b.console(t, "http://"+s.addr, "keys", "401")
	p.focused("#login-name")
	p.press(kb.Escape)
	p.logIn("ada", "wrong")
	p.Until("#login-message", "Wrong user name or password")
	p.Screenshot("console-login")
	p.logIn("ada", "pä:ss")
	p.Until("#view", "The database has no keys")
	p.Do(chromedp.Reload())
	p.Until("#user", "ada")
	if stored := evaluate[string](p, `document.cookie + Object.keys(localStorage) + location.search`); stored != "" {
		t.Errorf("the login left %q behind", stored)
	}

	// A draft survives a change of the password.
	p.Click("#new-key")
	p.fill("#key", "k")
	p.fill("#value", "draft")
	authtest.Write(t, file, "ada changed read,write,admin")
	must(0, s.guard.Reload())
	p.Until("#login[open]", "no longer valid")
	p.logIn("ada", "changed")
	p.Wait(`!document.querySelector("#login").open`)
	p.save("Saved.")
	s.stubs(t, as("ada", "changed")).wantValue(t, "k", "draft")
	p.closeEditor()

	p.Click("#sign-out")
	p.awaitPage(`document.querySelector("#login").open && sessionStorage.length === 0 && !document.querySelector("#view *")`)
}

// testOtherUser signs in on the page of a removed user. A question of the browser would block the page.
func testOtherUser(t *testing.T, b browser) {
	file := authtest.File(t, "ada secret read,write ada:")
	s := guardedSite(t, auth.Files{AuthFile: file})
	must(s.stubs(t, as("ada", "secret")).kv.Put(t.Context(), put("ada:diary", "")))
	p := b.console(t, "http://"+s.addr, "keys", "401|404")
	p.logIn("ada", "secret")
	p.edit("ada:diary")
	p.press("draft")
	authtest.Write(t, file, "ben secret read,write ben:")
	must(0, s.guard.Reload())
	p.Until("#login[open]", "no longer valid")
	p.logIn("ben", "secret")
	p.awaitPage(`document.querySelector("#user").textContent.includes("ben") && document.querySelector("#search").value === "ben:"`)
	p.lacks("#editor")
	if left := evaluate[string](p, `document.body.textContent + JSON.stringify(sessionStorage) + location`); strings.Contains(left, "ada") {
		t.Errorf("the first user has left something behind: %s", left)
	}
}

// testReverseProxy opens two databases under paths of one DNS name, whose proxy has the certificate.
func testReverseProxy(t *testing.T, b browser) {
	mux := http.NewServeMux()
	for _, name := range []string{"east", "west"} {
		s := guardedSite(t, auth.Files{AuthFile: authtest.File(t, name+" secret read,write")})
		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.addr})
		proxy.ErrorLog = log.New(io.Discard, "", 0)
		mux.Handle("/"+name+"/", http.StripPrefix("/"+name, proxy))
	}
	server := httptest.NewUnstartedServer(mux)
	server.EnableHTTP2, server.Config.ErrorLog = true, log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	origin := strings.Replace(server.URL, "127.0.0.1", "console.localhost", 1)

	p := b.console(t, newRig(t, weensydb.Config{Cache: true}).url, "", "401")
	p.Origin = ""
	must(chromedp.Call(p.Context, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true}))
	p.Do(chromedp.Navigate(origin + "/east/#keys"))
	p.logIn("east", "secret")
	p.mode("changes", "Watching")
	p.Click("#new-key")
	p.fill("#key", "k")
	p.fill("#value", "through the proxy")
	p.save("Saved.")
	p.row("", "put", "k", "through the proxy")

	p.Do(chromedp.Navigate(origin + "/west/"))
	p.focused("#login-name")
	p.lacks("#login-message *") // it has not tried the login of the other database
}

// testRights checks that users with few rights get explanations, and make no call that is denied.
func testRights(t *testing.T, b browser) {
	s := guardedSite(t, auth.Files{AuthFile: authtest.File(t, "root secret read,write", "shop secret read shop: cart: services/web/", "feed secret write feed:")})
	root := s.stubs(t, as("root", "secret"))
	for _, name := range []string{"shop:1", "cart:1", "private"} {
		must(root.kv.Put(t.Context(), put(name, "v")))
		must(root.locks.Lock(t.Context(), &api.LockRequest{Names: []string{name}, Ttl: hour}))
	}
	root.register(t, "web", "10.0.0.1:80", 3)

	p := b.console(t, root.url, "keys", "401|404")
	p.logIn("shop", "secret")
	p.row("shop:1")
	p.Click(".chip:nth-child(2)")
	p.row("cart:1")
	p.search("priv")
	p.Until("#view", "only to names that begin with shop: or cart:")
	p.Screenshot("console-prefixes")
	p.edit("shop:1")
	p.Wait(`document.querySelector("#value").readOnly && ![...document.querySelectorAll("#save, #delete, #new-key")].some(e => e.checkVisibility())`)
	p.closeEditor()
	p.mode("tree", "1 key, ")
	p.search("priv")
	p.Until("#view", "only to names that begin with")
	p.mode("changes", "Watching")
	must(root.kv.Put(t.Context(), put("shop:1", "changed")))
	p.row("", "put", "shop:1", "changed")
	p.show("locks", "shop:1")
	p.show("services", "10.0.0.1:80")
	p.show("activity", "needs the admin right")

	p = b.console(t, root.url, "overview", "401")
	p.logIn("feed", "secret")
	p.Until("#view", "needs the read right")
	p.show("keys", "needs the read right")
	p.Click("#new-key")
	p.fill("#key", "private")
	p.save("only to names that begin with feed:")
	p.fill("#key", "feed:1")
	p.fill("#value", "item")
	p.save("Saved.")
	p.fill("#value", "changed")
	p.save("Saved.")
	root.wantValue(t, "feed:1", "changed")
}

// testOtherOrigins lets the page of a second server try a site without users.
func testOtherOrigins(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{Cache: true})
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "<!doctype html><title>other</title>") }))
	t.Cleanup(other.Close)
	p := &tab{Tab: b.Visit(t, other.URL, "/", 800, 600)}
	got := evaluate[[]string](p, fmt.Sprintf(`(() => {
		const url = %[1]q + "/weensydb.v1.KVService/Put", body = '{"key":"aw=="}', headers = {"Content-Type": "application/json"};
		const load = (tag, src) => new Promise(done => document.body.append(
			Object.assign(document.createElement(tag), {src, onload: () => done("loaded"), onerror: () => done("blocked")})));
		const post = options => fetch(url, {method: "POST", body, ...options}).then(response => response.type, () => "blocked");
		return Promise.all([
			post({headers}), post({}), post({headers, mode: "no-cors"}), load("script", %[1]q + "/console/bytes.js"), load("iframe", %[1]q + "/"),
		]);
	})()`, r.url))
	if want := []string{"blocked", "blocked", "opaque", "blocked", "loaded"}; !slices.Equal(got, want) { // a refused frame loads an error page
		t.Errorf("got %q, want %q", got, want)
	}
	refused(t, api.Reason_REASON_NOT_FOUND, errOf(r.kv.Get(t.Context(), get("k"))))
	if denied := r.gate().Denied.Load(); denied < 2 {
		t.Errorf("the origin check refused %d calls, want the two that need no preflight", denied)
	}
	testutil.Eventually(t, "the refusal of the frame", func() bool { return strings.Contains(strings.Join(p.Complaints(), "\n"), "frame-ancestors 'none'") })
}

// testPolicyCatches plays a console with a bug: the browser must stop it, and the tests must notice.
func testPolicyCatches(t *testing.T, b browser) {
	p := &tab{Tab: b.Visit(t, newRig(t, weensydb.Config{Cache: true}).url, "/", 800, 600)}
	p.Until("#state", "Live")
	if evaluate[bool](p, fmt.Sprintf(`(() => {
		document.body.setAttribute("style", "display: none");
		try { document.body.innerHTML = %q; } catch { return !document.body.checkVisibility(); }
		return true;
	})()`, markup)) {
		t.Error("the page accepted markup or an inline style")
	}
	testutil.Eventually(t, "a complaint", func() bool { return strings.Contains(strings.Join(p.Complaints(), "\n"), "TrustedHTML") })
}

//go:build integration && linux

package httpapi

import (
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/health"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
)

func testTenantHealth(t *testing.T, b browser) {
	g := guard(t, auth.Files{AuthFile: authtest.File(t, "shop secret read,write shop:", "blog secret read,write blog:")})
	quotas := must(weensydb.LoadQuotas(testutil.TempFile(t, "shop: 1K\nblog: 1K\n")))
	db := open(t, weensydb.Config{Dir: t.TempDir(), Security: (*weensydb.Security)(g), Quotas: quotas})
	succeeds(t, db.Set(t.Context(), "shop:cart", []byte("small")))
	s := serve(t, Options{Settings: secured(g)})
	s.SetDB(db)

	shop := b.console(t, "http://"+s.addr, "keys", "401|404|429")
	shop.logIn("shop", "secret")
	shop.healthy()
	shop.row("shop:cart")
	shop.Click("button.key")
	shop.focused("#value")
	shop.fill("#value", strings.Repeat("x", 2000))
	shop.save("quota of the prefix is full")
	shop.reports(health.QuotaFull, "A quota is full")

	blog := b.console(t, "http://"+s.addr, "overview", "401")
	blog.logIn("blog", "secret")
	blog.healthy()
	shop.reports(health.QuotaFull, "A quota is full") // it has lasted
}

package httpapi

import (
	"strings"
	"testing"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/auth"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
)

func TestSessionHidesAFullQuotaFromTenants(t *testing.T) {
	t.Parallel()
	users := authtest.File(t, "owner secret read h", "other secret read b", "root secret read,write,admin")
	g := guard(t, auth.Files{AuthFile: users})
	quotas := must(weensydb.LoadQuotas(testutil.TempFile(t, "hidden 1B\n")))
	db := node(open(t, weensydb.Config{Dir: t.TempDir(), Security: (*weensydb.Security)(g), Quotas: quotas}))
	s := serve(t, Options{Settings: secured(g)})
	s.SetHost(db, nil)
	refused(t, api.Reason_REASON_NO_MEMORY, errOf(s.stubs(t, as("root", "secret")).kv.Put(t.Context(), put("hidden", "v"))))
	awaitHealthCheck(t, db.ServerConfig().Health)
	for _, user := range []string{"owner", "other", "root"} {
		got := must(s.stubs(t, as(user, "secret")).status().GetSession(t.Context(), &api.GetSessionRequest{})).String()
		alarmed, named := strings.Contains(got, "quota_full"), strings.Contains(got, "hidden")
		if alarmed != (user != "other") || named != (user == "root") {
			t.Errorf("%s sees %s", user, got)
		}
	}
}

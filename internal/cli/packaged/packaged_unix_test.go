//go:build unix

package packaged

import "testing"

func TestStartCommands(t *testing.T) {
	t.Chdir("/")
	const start = "\n  systemctl start weensydb"
	for dir, want := range map[string]string{
		"/var/lib/weensydb":              "  chown -R --reference /var/lib/weensydb/ /var/lib/weensydb/" + start,
		"var/lib/weensydb/data/":         "  chown -R --reference /var/lib/weensydb/ /var/lib/weensydb/data/" + start,
		"/var/lib/private/weensydb/a b":  "  chown -R --reference /var/lib/private/weensydb/ '/var/lib/private/weensydb/a b/'" + start,
		"/var/lib/weensydb-archive/data": "",
		"/var/lib/weensydb/../other":     "",
		"data":                           "",
	} {
		if got := StartCommands(dir); got != want {
			t.Errorf("%s: got %q, want %q", dir, got, want)
		}
	}
}

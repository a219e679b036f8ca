package serve

import (
	"strings"
	"testing"

	"github.com/BurntSushi/toml"
)

func TestNeedRestart(t *testing.T) {
	decode := func(text string) (content map[string]any) {
		if _, err := toml.Decode(strings.ReplaceAll(text, ";", "\n"), &content); err != nil {
			t.Fatal(err)
		}
		return content
	}
	for _, c := range []struct{ started, now, want string }{
		{`memory="1G"; allow=["a"]`, `allow=["a"]; memory="1G"`, ""},
		{`threads=2; memory="1G"`, `memory="2G"; allow=["a"]`, "allow memory threads"},
		{`cluster="a:1"; join=["b:1"]; bootstrap=3`, `cluster="a:1"; shard=1; enable-shards=true`, ""},
		{``, `evict="any"`, "evict"},
		{`cluster=""`, `cluster=""; evict="any"`, "evict"},
		{`cluster="a:1"`, `cluster="a:1"; evict="any"`, ""},
		{``, `cluster="a:1"; cluster-key="k"; evict="any"`, "cluster cluster-key evict"},
		{``, `election-timeout="2s"; cluster-key="k"`, ""},
		{`cluster="a:1"`, `cluster="a:1"; election-timeout="2s"`, "election-timeout"},
	} {
		if got := strings.Join(NeedRestart(decode(c.started), decode(c.now)), " "); got != c.want {
			t.Errorf("from %s to %s: got %q, want %q", c.started, c.now, got, c.want)
		}
	}
}

package serve

import (
	"maps"
	"reflect"
	"slices"
	"strings"
)

// NeedRestart compares two decoded configuration files. It returns the sorted names of the settings
// whose difference needs a restart of a server with data.
func NeedRestart(started, now map[string]any) []string {
	ignored := []string{"join", "bootstrap", "allow-move", "shard", "enable-shards"} // they matter only at a start
	switch was, is := isMember(started), isMember(now); {
	case was && is:
		ignored = append(ignored, "evict") // the cluster stores its policy
	case !was && !is:
		ignored = append(ignored, "cluster-key", "election-timeout")
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(started)), maps.Keys(now))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return slices.Contains(ignored, name) || reflect.DeepEqual(started[name], now[name])
	})
}

func isMember(content map[string]any) bool {
	address, _ := content["cluster"].(string)
	return strings.TrimSpace(address) != ""
}

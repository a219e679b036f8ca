package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
)

// Names returns the names of all scenarios, in their order.
func Names() []string {
	var names []string
	for _, p := range Protocols() {
		for i := range p.Scenarios {
			names = append(names, p.Scenarios[i].Name)
		}
	}
	return names
}

// Find returns a scenario. If there is none of this name, the error says which ones are
// like it.
func Find(name string) (*Scenario, error) {
	for _, p := range Protocols() {
		for i := range p.Scenarios {
			if s := &p.Scenarios[i]; s.Name == name {
				return s, nil
			}
		}
		if count, ok := strings.CutPrefix(name, p.Name+"/acks-"); ok && p.Name == twoGeneralsName {
			return withAcks(p, count)
		}
	}
	if names := like(name); len(names) > 0 {
		return nil, fmt.Errorf("unknown scenario %q; did you mean %s?", name, strings.Join(names, " or "))
	}
	return nil, fmt.Errorf("unknown scenario %q; 'weensydb lab' lists the scenarios", name)
}

// like returns names that a person may have meant: those that this is a part of, or the
// nearest one by edit distance, unless more than half of the name would have to change.
func like(name string) []string {
	const some = 3
	names := Names()
	if parts := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return !strings.Contains(n, name) }); len(parts) > 0 {
		return parts[:min(len(parts), some)]
	}
	nearest := slices.MinFunc(names, func(a, b string) int {
		return cmp.Compare(levenshtein.ComputeDistance(a, name), levenshtein.ComputeDistance(b, name))
	})
	if levenshtein.ComputeDistance(nearest, name) > len(name)/2 {
		return nil
	}
	return []string{nearest}
}

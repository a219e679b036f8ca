package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Names returns the names of all scenarios, in their order.
func Names() []string {
	var names []string
	for _, p := range Protocols {
		for i := range p.Scenarios {
			names = append(names, p.Scenarios[i].Name)
		}
	}
	return names
}

// Find returns a scenario. If there is none of this name, the error says which ones are
// like it.
func Find(name string) (*Scenario, error) {
	for _, p := range Protocols {
		for i := range p.Scenarios {
			if s := &p.Scenarios[i]; s.Name == name {
				return s, nil
			}
		}
	}
	return nil, fmt.Errorf("unknown scenario %q; did you mean %s?", name, strings.Join(like(name), " or "))
}

// like returns names that a person may have meant: those that this is a part of, or the
// one with nearly the same letters.
func like(name string) []string {
	const some = 3
	names := Names()
	if parts := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return !strings.Contains(n, name) }); len(parts) > 0 {
		return parts[:min(len(parts), some)]
	}
	return []string{slices.MinFunc(names, func(a, b string) int { return cmp.Compare(difference(a, name), difference(b, name)) })}
}

// difference counts the letters that one of two words has and the other has not.
func difference(a, b string) (sum int) {
	var count [256]int
	for i := range len(a) {
		count[a[i]]++
	}
	for i := range len(b) {
		count[b[i]]--
	}
	for _, n := range count {
		sum += max(n, -n)
	}
	return sum
}

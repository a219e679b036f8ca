package watch

import (
	"bytes"
	"slices"
	"strings"
)

// A trie is an immutable radix tree from keys and prefixes to topics, so writers search it without
// a lock. The empty trie is nil.
type trie struct {
	label    string // the bytes between the parent and this node
	prefix   *topic // for the keys that begin here
	exact    *topic // for the key that ends here
	initials []byte // the first byte of each child's label
	children []*trie
}

// match appends the topics that select key.
func (n *trie) match(key []byte, topics []*topic) []*topic {
	for n != nil && len(key) >= len(n.label) && string(key[:len(n.label)]) == n.label {
		if n.prefix != nil {
			topics = append(topics, n.prefix)
		}
		if key = key[len(n.label):]; len(key) == 0 {
			if n.exact != nil {
				topics = append(topics, n.exact)
			}
			break
		}
		i := bytes.IndexByte(n.initials, key[0])
		if i < 0 {
			break
		}
		n = n.children[i]
	}
	return topics
}

// all appends every topic.
func (n *trie) all(topics []*topic) []*topic {
	if n == nil {
		return topics
	}
	for _, t := range [...]*topic{n.prefix, n.exact} {
		if t != nil {
			topics = append(topics, t)
		}
	}
	for _, child := range n.children {
		topics = child.all(topics)
	}
	return topics
}

// with returns a trie in which s leads to t. A nil t removes s.
func (n *trie) with(s selector, t *topic) *trie {
	c := trie{label: s.key}
	if n != nil {
		c = *n
	}
	if !strings.HasPrefix(s.key, c.label) {
		common := 0
		for common < len(s.key) && s.key[common] == c.label[common] {
			common++
		}
		lower := c
		lower.label = c.label[common:]
		c = trie{label: c.label[:common], initials: []byte{lower.label[0]}, children: []*trie{&lower}}
	}
	switch s.key = s.key[len(c.label):]; {
	case s.key != "":
		c.setChild(s, t)
	case s.exact:
		c.exact = t
	default:
		c.prefix = t
	}
	switch {
	case c.prefix != nil || c.exact != nil || len(c.children) > 1:
		return &c
	case len(c.children) == 0:
		return nil
	}
	merged := *c.children[0]
	merged.label = c.label + merged.label
	return &merged
}

// setChild is with for a key below n, which is a copy that still shares its slices.
func (n *trie) setChild(s selector, t *topic) {
	var child *trie
	n.initials, n.children = slices.Clone(n.initials), slices.Clone(n.children)
	if i := bytes.IndexByte(n.initials, s.key[0]); i >= 0 {
		child = n.children[i]
		n.initials, n.children = slices.Delete(n.initials, i, i+1), slices.Delete(n.children, i, i+1)
	}
	if child = child.with(s, t); child != nil {
		n.initials, n.children = append(n.initials, s.key[0]), append(n.children, child)
	}
}

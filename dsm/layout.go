package dsm

import (
	"fmt"
	"strconv"
	"strings"
)

// The limits of a Region.
const (
	// PageSize is the unit in which a Region is stored and copied, on every kind of machine.
	PageSize = 4096

	// MaxSize is the size of the largest Region.
	MaxSize = 1 << 30

	// MaxUpdatePages is how many pages one update can change. It follows from the server's limit
	// on the commands of a transaction.
	MaxUpdatePages = 1000
)

// A layout names the keys of a region:
//
//	dsm/NAME/header      "weensydb-dsm 1 SIZE ID"
//	dsm/NAME/ID/version  the random ID of the latest update
//	dsm/NAME/ID/N        page N: PageSize bytes; a missing page is zeros
//
// ID is random, so a region never sees the pages of an earlier one with its name. Every update
// stores the version key. Its CAS token is the update's log position, which orders the updates.
// Only an import gives it another token, which may be too high. Pages have random tokens.
type layout struct {
	name, id string
	size     int
}

const headerFormat = "weensydb-dsm 1 %d %s"

func (l layout) prefix() string       { return "dsm/" + l.name + "/" }
func (l layout) headerKey() string    { return l.prefix() + "header" }
func (l layout) dataPrefix() string   { return l.prefix() + l.id + "/" }
func (l layout) versionKey() string   { return l.dataPrefix() + "version" }
func (l layout) pageKey(n int) string { return l.dataPrefix() + strconv.Itoa(n) }
func (l layout) header() string       { return fmt.Sprintf(headerFormat, l.size, l.id) }
func (l layout) pages() int           { return (l.size + PageSize - 1) / PageSize }

// pageOf returns the number of the page that key holds.
func (l layout) pageOf(key string) (int, bool) {
	n, err := strconv.Atoi(strings.TrimPrefix(key, l.dataPrefix()))
	return n, err == nil && key == l.pageKey(n)
}

func parseHeader(name string, header []byte) (layout, error) {
	l := layout{name: name}
	if len(header) < 100 {
		fmt.Sscanf(string(header), headerFormat, &l.size, &l.id) // a failure shows below
	}
	if l.header() != string(header) || l.size <= 0 || l.size > MaxSize || checkName(l.id) != nil {
		return l, fmt.Errorf("%w: %s is not the header of a region in format 1", ErrCorrupt, l.headerKey())
	}
	return l, nil
}

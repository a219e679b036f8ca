package store

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// tableParts are the fields of Table whose state only their own methods may use.
var tableParts = map[string]reflect.Type{
	"clock":   reflect.TypeFor[clock](),
	"evictor": reflect.TypeFor[evictor](),
	"quotas":  reflect.TypeFor[quotaManager](),
	"locks":   reflect.TypeFor[lockManager](),
}

// The mutex of a part is exempt, because a transaction holds it together with the locks of stripes.
func TestPartsOwnTheirFields(t *testing.T) {
	names, err := filepath.Glob("*.go")
	testutil.Must(t, err)
	files := token.NewFileSet()
	uses := 0
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(files, name, nil, 0)
		testutil.Must(t, err)
		for node := range ast.Preorder(file) {
			part, member := selectedPart(node)
			if part == nil {
				continue
			}
			uses++
			if _, isField := part.FieldByName(member); isField && member != "mu" {
				t.Errorf("%s: %s.%s is used from outside; call a method", files.Position(node.Pos()), part.Name(), member)
			}
		}
	}
	if uses == 0 {
		t.Error("no part of the Table is used")
	}
}

// selectedPart returns the type of the part and the member in an expression such as t.clock.now, or nil.
func selectedPart(node ast.Node) (part reflect.Type, member string) {
	outer, ok := node.(*ast.SelectorExpr)
	if !ok {
		return nil, ""
	}
	inner, ok := outer.X.(*ast.SelectorExpr)
	if !ok {
		return nil, ""
	}
	return tableParts[inner.Sel.Name], outer.Sel.Name
}

func TestClockGoesBackOnlyByAReset(t *testing.T) {
	var c clock
	c.advance(2000)
	if now := c.advance(1000); now != 2000 {
		t.Errorf("an earlier time has set the clock to %d", now)
	}
	if !c.expires(&view{Item: Item{Expiry: 1500}}, c.now()) || c.latestExpiry() != 1500 {
		t.Errorf("the latest expiry is %d", c.latestExpiry())
	}

	c.limitTo(func() int64 { return 600 })
	c.reset(500)
	if now := c.advance(2000); now != 600 || c.notAfterReset(2000) != 600 || c.latestExpiry() != 0 {
		t.Errorf("after a reset, the time is %d and the latest expiry %d", now, c.latestExpiry())
	}

	c.noteExpiry(600)
	c.follow(300)
	if c.now() != 300 || c.latestExpiry() != 300 || c.advance(2000) != 2000 {
		t.Errorf("a follower has the time %d and the latest expiry %d", c.now(), c.latestExpiry())
	}
}

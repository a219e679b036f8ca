package group

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"strconv"
	"testing"
)

// releasedFeatures has the format that introduced each feature after MinVersion. It gains a line for a new feature, but running
// clusters depend on the existing lines, which must never change.
var releasedFeatures = map[string]int{
	"Protection":     10,
	"ClosedRestore":  10,
	"WatchedTouches": 10,
	"ClockPositions": 10,
	"Stamps":         10,
}

// declaredFeatures reads the table of features from the source, because reflection cannot list constants.
func declaredFeatures(t *testing.T) map[string]int {
	file, err := parser.ParseFile(token.NewFileSet(), "feature.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	features := map[string]int{}
	for node := range ast.Preorder(file) {
		spec, ok := node.(*ast.ValueSpec)
		if !ok || spec.Type == nil || types.ExprString(spec.Type) != "Feature" {
			continue
		}
		version, err := strconv.Atoi(types.ExprString(spec.Values[0]))
		if err != nil {
			t.Fatalf("the format of %s is not a number: %v", spec.Names[0], err)
		}
		features[spec.Names[0].Name] = version
	}
	return features
}

func TestFeaturesKeepTheirFormats(t *testing.T) {
	declared := declaredFeatures(t)
	all := maps.Clone(declared)
	maps.Copy(all, releasedFeatures)
	for name := range all {
		got, want := declared[name], releasedFeatures[name]
		if got != want {
			t.Errorf("%s has format %d in feature.go, but %d in releasedFeatures", name, got, want)
		}
		if got > MaxVersion {
			t.Errorf("%s has format %d, but MaxVersion is %d", name, got, MaxVersion)
		}
	}
}

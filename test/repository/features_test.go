package repository

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// featureTable is the only file that may compare a cluster's format with a fixed version.
const featureTable = "internal/cluster/group/feature.go"

var (
	comparisons = []token.Token{token.EQL, token.NEQ, token.LSS, token.LEQ, token.GTR, token.GEQ}

	// formatName matches an expression that may hold a format version.
	formatName = regexp.MustCompile(`(?i)(version|format)(\(\)|\.Load\(\))?\)?$`)

	// fixedFormat matches a number other than 0, FirstVersion, an offset from MaxVersion and a converted Feature.
	fixedFormat = regexp.MustCompile(`^([1-9]\d*|(group\.)?FirstVersion.*|(group\.)?MaxVersion [-+].*|int\d*\((group\.)?[A-Z]\w*\).*)$`)
)

// checkFormatComparisons reports each comparison of a format version with a fixed one. It permits comparisons with 0,
// which stands for an unknown format, with MaxVersion, and between the versions of two nodes or shards.
func checkFormatComparisons(name string, source []byte) []string {
	inCluster := strings.HasPrefix(name, "internal/cluster/") || bytes.Contains(source, []byte(`"weensydb/internal/cluster`))
	if !inCluster || name == featureTable || strings.HasSuffix(name, "_test.go") {
		return nil
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, source, 0)
	if err != nil {
		return []string{err.Error()}
	}
	var faults []string
	for node := range ast.Preorder(file) {
		e, ok := node.(*ast.BinaryExpr)
		if !ok || !slices.Contains(comparisons, e.Op) {
			continue
		}
		if isFormat(e.X) && isFixedFormat(e.Y) || isFormat(e.Y) && isFixedFormat(e.X) {
			faults = append(faults, fmt.Sprintf("%s: use a group.Feature with Supports", types.ExprString(e)))
		}
	}
	return faults
}

// isFormat reports whether e may be a cluster's format. The version of a control file only marks a member's directory.
func isFormat(e ast.Expr) bool {
	text := types.ExprString(e)
	return formatName.MatchString(text) && !strings.HasSuffix(text, "Control.Version")
}

// isFixedFormat reports whether e matches fixedFormat, or is a constant of its file.
func isFixedFormat(e ast.Expr) bool {
	id, ok := e.(*ast.Ident)
	isConstant := ok && id.Obj != nil && id.Obj.Kind == ast.Con
	return isConstant || fixedFormat.MatchString(types.ExprString(e))
}

func TestFormatsAreComparedByFeature(t *testing.T) {
	t.Parallel()
	wantFault(t, checkRule(repository, rule{"formats", checkFormatComparisons}), "")
}

func TestFormatsAreComparedByFeatureCatches(t *testing.T) {
	const advice = "use a group.Feature"
	for condition, fault := range map[string]string{
		"m.Version >= 8":                             advice,
		"7 > g.config.Format()":                      advice,
		"w.format.Load() >= int64(group.Protection)": advice,
		"version < int(group.Protection)":            advice,
		"m.MaxVersion == group.FirstVersion":         advice,
		"version == group.MaxVersion-1":              advice,
		"version < newest":                           advice,
		"version == 0":                               "",
		"version > group.MaxVersion":                 "",
		"h.MaxVersion < m.Version":                   "",
		"group.Supports(version, group.Protection)":  "",
	} {
		source := "package cluster; const newest = 8; var _ = " + condition
		t.Run(condition, func(t *testing.T) {
			wantFault(t, checkFormatComparisons("internal/cluster/a.go", []byte(source)), fault)
		})
	}
}

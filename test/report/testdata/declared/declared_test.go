// Package declared has one test for each declaration. TestDeclarations runs them in several builds.
package declared

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestSequential(t *testing.T) { testutil.Sequential(t) }

func TestHeavy(t *testing.T) { testutil.Heavy(t) }

func TestSoakOnly(t *testing.T) { testutil.SoakOnly(t) }

func TestUndeclared(t *testing.T) {}

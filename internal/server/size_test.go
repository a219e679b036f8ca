package server

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// State and methods for a new feature belong to a type of its own, such as an activity.
const (
	maxSessionMethods = 147
	maxSessionFields  = 30

	// A function that takes a Session can reach all of it, as a method can.
	maxSessionFunctions = 166
)

func TestSessionStaysSmall(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	declaration := regexp.MustCompile(`(?m)^func \((\w+ )?\*?Session\) `)
	function := regexp.MustCompile(`(?m)^func (\([^)]*\) )?\w+\(.*\*Session`)
	methods, functions := 0, 0
	for _, name := range files {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		methods += len(declaration.FindAll(source, -1))
		if !strings.HasSuffix(name, "_test.go") {
			functions += len(function.FindAll(source, -1))
		}
	}
	if functions == 0 || functions > maxSessionFunctions {
		t.Errorf("%d functions take or return a Session, want at most %d", functions, maxSessionFunctions)
	}
	if methods == 0 || methods > maxSessionMethods {
		t.Errorf("Session has %d methods, want at most %d", methods, maxSessionMethods)
	}
	session := reflect.TypeFor[Session]()
	if session.NumField() > maxSessionFields {
		t.Errorf("Session has %d fields, want at most %d", session.NumField(), maxSessionFields)
	}
	for field := range session.Fields() {
		if field.Anonymous {
			t.Errorf("Session embeds %s, whose fields and methods would not be counted", field.Name)
		}
	}
}

package grammar

import (
	"reflect"
	"strings"
)

// Narrow returns a new value of the grammar T for a command line that starts with the word first. If that names a
// command, the value has only that command and the fields in keep: building the others takes longer than most
// commands run.
func Narrow[T any](first string, keep ...string) any {
	all := reflect.TypeFor[T]()
	command, found := all.FieldByNameFunc(func(name string) bool { return strings.ToLower(name) == first })
	if _, isCommand := command.Tag.Lookup("cmd"); !found || !isCommand {
		return new(T)
	}
	fields := []reflect.StructField{command}
	for _, name := range keep {
		field, _ := all.FieldByName(name)
		fields = append(fields, field)
	}
	return reflect.New(reflect.StructOf(fields)).Interface()
}

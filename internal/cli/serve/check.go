package serve

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"weensydb/internal/cli/grammar"
	"weensydb/internal/cli/session"
)

var errNoKey = errors.New("needs --cluster-key, the file that 'weensydb cluster key new' writes")

// CheckConfig returns the errors in a configuration for another machine. The text must name no files, so it needs
// no cluster-key. Neither the environment nor a data directory affects the result.
func CheckConfig(text string) []error {
	var content map[string]any
	if _, err := toml.Decode(text, &content); err != nil {
		return []error{err}
	}
	var program struct {
		Serve Command `cmd:""`
	}
	flags := grammar.NewParser(&program, &session.Session{}, "").Model.Children[0].Flags
	given, mistakes := readContent("settings", content, flags)
	all := settings{}
	for _, flag := range flags {
		all[flag.Name] = setting{split(flag, flag.Default), flag.Name, false}
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		all[name] = setting{given[name], name + " = " + strings.Join(given[name], ", "), true}
	}
	all["dir"] = setting{[]string{os.DevNull}, "dir", true}
	_, more := all.options()
	return slices.DeleteFunc(append(mistakes, more...), func(err error) bool { return errors.Is(err, errNoKey) })
}

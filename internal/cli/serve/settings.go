package serve

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
)

// A setting is what one flag of serve is set to, before it is understood.
type setting struct {
	texts []string // several only for a flag that can be repeated
	label string   // where it was found, for messages: "--memory 5x", "WEENSYDB_MEMORY=5x"
	given bool     // by a flag, a variable or the file
}

// settings are all of serve's, by the flag's name.
type settings map[string]setting

// gather finds each setting where it counts most: flag, environment, file,
// default. It also returns the file.
func gather(
	flags []*kong.Flag, given map[string][]string, lookup func(string) (string, bool),
) (settings, configFile, []error) {
	all, file := settings{}, configFile{}
	fromFile, mistakes := map[string][]string{}, []error(nil)
	path := ""
	if texts, ok := given["config"]; ok {
		path = texts[0]
	} else if text, ok := lookup("WEENSYDB_CONFIG"); ok {
		path = text
	}
	if path != "" {
		file, fromFile, mistakes = readFile(path, flags)
	}
	for _, flag := range flags {
		env := flag.Envs[0]
		if texts, ok := given[flag.Name]; ok {
			all[flag.Name] = setting{texts, "--" + flag.Name + " " + strings.Join(texts, " "), true}
		} else if text, ok := lookup(env); ok && (text != "" || flag.IsSlice() || flag.Name == "http") {
			// Where empty means off it counts; elsewhere it is as good as none.
			all[flag.Name] = setting{split(flag, text), env + "=" + text, true}
		} else if texts, ok := fromFile[flag.Name]; ok {
			all[flag.Name] = setting{texts, path + ": " + flag.Name + " = " + strings.Join(texts, ", "), true}
		} else {
			all[flag.Name] = setting{split(flag, flag.Default), "--" + flag.Name, false}
		}
	}
	return all, file, mistakes
}

// split takes a variable's text apart if the flag can be repeated.
func split(flag *kong.Flag, text string) []string {
	if flag.IsSlice() {
		return strings.Split(text, ",")
	}
	return []string{text}
}

// givenFlags collects what stands on the command line.
func givenFlags(ctx *kong.Context) map[string][]string {
	given := map[string][]string{}
	for _, path := range ctx.Path {
		if path.Flag == nil {
			continue
		}
		value := reflect.ValueOf(ctx.FlagValue(path.Flag))
		switch value.Kind() {
		case reflect.Slice:
			given[path.Flag.Name] = value.Interface().([]string)
		case reflect.String:
			given[path.Flag.Name] = []string{value.String()}
		}
	}
	return given
}

// readFile reads the file of --config: keys are flags' names.
func readFile(path string, flags []*kong.Flag) (configFile, map[string][]string, []error) {
	file, err := decodeConfig(path)
	if err != nil && strings.HasSuffix(path, "memcached.conf") {
		err = fmt.Errorf("%w; for memcached's format, use 'weensydb memcached --config'", err)
	}
	if err != nil {
		return file, nil, []error{fmt.Errorf("--config %s: %w", path, err)}
	}
	found, mistakes := readContent(path, file.content, flags)
	return file, found, mistakes
}

// readContent converts the decoded content of a configuration file.
func readContent(path string, content map[string]any, flags []*kong.Flag) (map[string][]string, []error) {
	found := map[string][]string{}
	var mistakes []error
	for _, key := range slices.Sorted(maps.Keys(content)) {
		i := slices.IndexFunc(flags, func(f *kong.Flag) bool { return f.Name == key && key != "config" && key != "help" })
		if i < 0 {
			mistakes = append(mistakes, fmt.Errorf("%s: %s: unknown setting", path, textio.Excerpt(key, exit.MaxExcerpt)))
			continue
		}
		texts, err := textsOf(content[key], flags[i].IsSlice())
		if _, isNumber := content[key].(int64); isNumber && key == "socket-mode" {
			err = errors.New(`must be in quotes, such as "0660"`) // 0o660 and 432 are the same TOML value
		}
		if err != nil {
			mistakes = append(mistakes, fmt.Errorf("%s: %s: %w", path, key, err))
			continue
		}
		found[key] = texts
	}
	return found, mistakes
}

// textsOf gives a TOML value the form that it would have as a flag.
func textsOf(value any, many bool) ([]string, error) {
	switch v := value.(type) {
	case string:
		return []string{v}, nil
	case int64:
		return []string{strconv.FormatInt(v, 10)}, nil
	case bool:
		return []string{strconv.FormatBool(v)}, nil
	case []any:
		if !many {
			return nil, fmt.Errorf("must be a single value, not a list")
		}
		texts := []string{}
		for _, element := range v {
			text, ok := element.(string)
			if !ok {
				return nil, fmt.Errorf("%v is not a string: put it in quotes", element)
			}
			texts = append(texts, text)
		}
		return texts, nil
	}
	return nil, fmt.Errorf("%v is not a string, an integer, a boolean or a list of strings", value)
}

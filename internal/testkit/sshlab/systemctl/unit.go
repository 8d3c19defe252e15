//go:build unix

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// loaded has the text of each unit as it was first used. As with systemd, a change counts only after daemon-reload.
const loaded = "/run/systemd/loaded"

// unit has the values of each key of a unit file and its drop-ins.
type unit map[string][]string

func reload() error { return os.RemoveAll(loaded) }

// file returns the path of the service's unit file.
func (s service) file() (string, error) {
	for _, dir := range []string{"/etc/systemd/system", "/usr/local/lib/systemd/system"} {
		path := filepath.Join(dir, string(s))
		if _, err := os.Stat(path); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("unit %s not found", s)
}

// load returns the service's unit.
func (s service) load() (unit, error) {
	text, err := os.ReadFile(filepath.Join(loaded, string(s)))
	if err == nil {
		return parseUnit(string(text)), nil
	}
	file, err := s.file()
	if err != nil {
		return nil, err
	}
	dropIns, _ := filepath.Glob("/etc/systemd/system/" + string(s) + ".d/*.conf") // the pattern is valid
	for _, path := range append([]string{file}, dropIns...) {
		part, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		text = fmt.Appendf(text, "%s\n", part)
	}
	if err := os.MkdirAll(loaded, 0o700); err != nil {
		return nil, err
	}
	return parseUnit(string(text)), os.WriteFile(filepath.Join(loaded, string(s)), text, 0o600)
}

func parseUnit(text string) unit {
	u := unit{}
	for line := range strings.Lines(text) {
		key, value, ok := strings.Cut(strings.TrimSpace(line), "=")
		if !ok || strings.HasPrefix(key, "#") {
			continue
		}
		u[key] = append(u[key], strings.ReplaceAll(value, "%%", "%"))
		if value == "" {
			delete(u, key)
		}
	}
	return u
}

// last returns the value that counts for a key with one value.
func (u unit) last(key, otherwise string) string {
	if values := u[key]; len(values) > 0 {
		return values[len(values)-1]
	}
	return otherwise
}

// word matches a word of a unit's line: a text in double quotes, or one without spaces.
var word = regexp.MustCompile(`"(\\.|[^"\\])*"|\S+`)

// words splits the values of a key into words.
func (u unit) words(key string) []string {
	words := word.FindAllString(strings.Join(u[key], " "), -1)
	for i, w := range words {
		if unquoted, err := strconv.Unquote(w); err == nil {
			words[i] = unquoted
		}
	}
	return words
}

// command returns the words of ExecStart.
func (u unit) command() ([]string, error) {
	if len(u["ExecStart"]) != 1 {
		return nil, errors.New("a unit needs exactly one ExecStart")
	}
	words := u.words("ExecStart")
	for i, w := range words {
		words[i] = strings.ReplaceAll(w, "$$", "$")
	}
	return words, nil
}

// variable matches an assignment of an EnvironmentFile, with a value in double quotes, in single quotes, or in none.
var variable = regexp.MustCompile(`(?m)^(\w+)=(?:"((?:\\.|[^"\\])*)"|'([^']*)'|(.*))$`)

// escape matches what a backslash protects inside double quotes.
var escape = regexp.MustCompile(`\\(["\\$\x60])`)

// environment returns the variables of Environment and of EnvironmentFile. The later of two with one name counts.
func (u unit) environment() ([]string, error) {
	env := u.words("Environment")
	for _, path := range u["EnvironmentFile"] {
		path, optional := strings.CutPrefix(path, "-")
		text, err := os.ReadFile(path)
		if optional && errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		for _, m := range variable.FindAllStringSubmatch(string(text), -1) {
			env = append(env, m[1]+"="+escape.ReplaceAllString(m[2], "$1")+m[3]+m[4])
		}
	}
	return env, nil
}

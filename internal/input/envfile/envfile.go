// Package envfile reads a bot's .env file where botnode has to know what is in it: to import its variables, to find
// the bot's token, and to hide its values. The bot reads the file with its own library.
//
// The format has no standard. This package takes a value only if dotenv for Node.js and python-dotenv read the same,
// and otherwise says how they differ. Go's dotenv packages aren't used, because they have readings of their own, and
// their errors quote the file's secrets.
package envfile

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/input/textfile"
)

const (
	// maxBytes bounds what is read of a file.
	maxBytes = 1 << 20
	// maxFaults bounds the lines that one error names.
	maxFaults = 10
)

// File are the entries of a .env file, in their order.
type File []Entry

// Entry is a variable, or a line that is neither a variable nor a comment.
type Entry struct {
	Line int
	Name string // "" if the line has none
	// Readings are what the libraries may take for the value, that of dotenv first. Without a Fault there is one.
	Readings []string
	// Fault says why the entry has no certain value, and the cure. It quotes nothing of the file.
	Fault string
}

// Err returns the entry's fault with the number of its line, or nil.
func (e *Entry) Err() error {
	if e.Fault == "" {
		return nil
	}
	return fmt.Errorf("line %d: %s", e.Line, e.Fault)
}

var (
	fileName    = regexp.MustCompile(`\.env$|(^|/)\.env\.[^/]+$`)
	exampleName = regexp.MustCompile(`(example|sample|template)[^/]*$`)
)

// HasName reports whether a path has a name such as .env, .env.production or bot.env, and isn't that of an example.
func HasName(path string) bool {
	// The first test is quick, and spares the others for nearly all of a bot's files.
	return strings.Contains(path, ".env") && fileName.MatchString(path) && !exampleName.MatchString(path)
}

// Read is Decode for a file. A missing file has no entries.
func Read(path string) (File, error) {
	// A Python virtualenv may be a folder called .env.
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil, nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	return Decode(f)
}

// Decode is Parse for a text in any encoding that editors save. It fails only if r does.
func Decode(r io.Reader) (File, error) {
	// textfile.Read would refuse a comment in Latin-1, which doesn't trouble the bot.
	raw, err := io.ReadAll(textfile.LenientReader(io.LimitReader(r, maxBytes)))
	return Parse(string(raw)), err
}

// ByName returns the entry that counts for each name, which is the last one.
func (f File) ByName() map[string]Entry {
	entries := make(map[string]Entry)
	for _, e := range f {
		if e.Name != "" {
			entries[e.Name] = e
		}
	}
	return entries
}

// Values returns the variables, or else an error that names the lines with faults.
func (f File) Values() (map[string]string, error) {
	values := make(map[string]string)
	var faults []error
	for _, e := range f {
		if err := e.Err(); err != nil {
			faults = append(faults, err)
		} else {
			values[e.Name] = e.Readings[0]
		}
	}
	if more := len(faults) - maxFaults; more > 0 {
		faults = append(faults[:maxFaults], fmt.Errorf("and %d more", more))
	}
	if len(faults) > 0 {
		return nil, errors.Join(faults...)
	}
	return values, nil
}

// Names returns the names that have a value, in order. Equal signs alone are no value: the "name" before them is the
// end of a secret in base64 that lacks its quotes.
func (f File) Names() []string {
	entries := f.ByName()
	maps.DeleteFunc(entries, func(_ string, e Entry) bool {
		return strings.Trim(strings.Join(e.Readings, ""), "=\"'`") == ""
	})
	return slices.Sorted(maps.Keys(entries))
}

// Pairs returns NAME=value for all readings of all entries: each text that a bot may have got from the file.
func (f File) Pairs() (pairs []string) {
	for _, e := range f {
		for _, value := range e.Readings {
			pairs = append(pairs, e.Name+"="+value)
		}
	}
	return pairs
}

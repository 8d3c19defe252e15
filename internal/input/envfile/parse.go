package envfile

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// The faults of entries.
const (
	faultNoVariable = "expected NAME=value; a comment begins with #, and a value of several lines needs quotes"
	faultColon      = "dotenv for Node.js reads NAME: value, and python-dotenv skips the line; write NAME=value"
	faultHash       = "dotenv for Node.js ends the value at its #, and python-dotenv keeps all of it; " +
		"put the value in single quotes, or a space before a comment"
	faultBacktick = "dotenv for Node.js takes ` for a quote, and python-dotenv for a part of the value; " +
		"put the value in single quotes"
	faultUnclosed = "the value lacks its closing quote, so dotenv for Node.js keeps the opening one, " +
		"and python-dotenv skips the line; close the quote"
	faultAfterQuote = "the value goes on after its closing quote, so dotenv for Node.js reads to the end of the " +
		"line, and python-dotenv skips the line; put the value in another kind of quotes"
	faultDoubleEscape = "dotenv for Node.js keeps the value's backslash, and python-dotenv takes it for an escape; " +
		"write the value as the bot is to get it, in single quotes or in none"
	faultSingleEscape = "dotenv for Node.js keeps the value's backslash, and python-dotenv takes it for an escape; " +
		"write the value as the bot is to get it, without quotes, or set it with `botnode env set NAME`"
	faultReference = "python-dotenv replaces ${NAME}, even in quotes, and dotenv for Node.js keeps it; " +
		"write the value out, or set it with `botnode env set NAME`"
	faultOddSpace = "the line has an invisible character that only one of dotenv for Node.js and python-dotenv " +
		"takes for a space or a line break; remove it, or put the value in single quotes"
)

const (
	// blank matches what both libraries take for a space within a line. They differ about oddSpaces.
	blank     = `[\t\v\f\p{Zs}]`
	oddSpaces = "\x1c\x1d\x1e\x1f\u0085\u2028\u2029\ufeff"
	quotes    = "\"'`"
)

var (
	// nothing matches a line, or the rest of one, that has at most a comment.
	nothing = regexp.MustCompile(`\A` + blank + `*(#|\z)`)
	// head matches a variable's line up to its value. Its groups are the name, the sign, and the spaces after that.
	head = regexp.MustCompile(`\A[\s\pZ\x{feff}]*(?:export` + blank + `+)?` +
		`([\w.-]+)` + blank + `*([=:])(` + blank + `*)`)
	// quoted matches a value in quotes, which may span lines.
	quoted = regexp.MustCompile(`(?s)\A(?:"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|` + "`[^`]*`)")
	// comment matches what python-dotenv cuts from a value without quotes.
	comment = regexp.MustCompile(blank + `#.*`)
	// reference matches what python-dotenv replaces with the value of another variable.
	reference = regexp.MustCompile(`\$\{[^}:]*(:-[^}]*)?\}`)

	newlines = strings.NewReplacer("\r\n", "\n", "\r", "\n")
	// dotenv has escapes only in double quotes, and python-dotenv in single quotes too.
	nodeEscapes         = strings.NewReplacer(`\n`, "\n", `\r`, "\r")
	pythonSingleEscapes = strings.NewReplacer(`\\`, `\`, `\'`, `'`)
	pythonDoubleEscapes = strings.NewReplacer(`\\`, `\`, `\'`, `'`, `\"`, `"`,
		`\a`, "\a", `\b`, "\b", `\f`, "\f", `\n`, "\n", `\r`, "\r", `\t`, "\t", `\v`, "\v")
)

// Parse returns the entries of a text. It goes on after a fault, as the libraries do.
func Parse(text string) (f File) {
	text = newlines.Replace(text)
	for number := 1; text != ""; {
		e, rest := cutEntry(text)
		if e.Name != "" || e.Fault != "" {
			e.Line = number
			f = append(f, e)
		}
		number += strings.Count(text[:len(text)-len(rest)], "\n")
		text = rest
	}
	return f
}

// cutEntry reads the entry at the start of a text, and returns the lines after it. The entry of a comment is empty.
func cutEntry(text string) (e Entry, rest string) {
	line, rest, _ := strings.Cut(text, "\n")
	m := head.FindStringSubmatch(line)
	if m == nil {
		e.Fault = oddSpaceIn(line)
		if e.Fault == "" && !nothing.MatchString(line) {
			e.Fault = faultNoVariable
		}
		return e, rest
	}
	value := line[len(m[0]):]
	if value != "" && strings.ContainsAny(value[:1], quotes) {
		e, rest = cutQuoted(text[len(m[0]):])
	} else {
		e = readBare(m[3] + value)
	}
	e.Name = m[1]
	e.Fault = cmp.Or(oddSpaceIn(m[0]), e.Fault)
	switch {
	case m[2] == ":":
		e.Fault = faultColon
	case e.Name == "export": // python-dotenv may take the word for the shell's, and miss the name
		e.Fault = faultNoVariable
	case e.Fault == "" && reference.MatchString(e.Readings[0]):
		e.Fault = faultReference
	}
	return e, rest
}

// readBare reads a value without quotes, from the text between the equal sign and the end of the line.
func readBare(text string) Entry {
	node, _, _ := strings.Cut(text, "#")
	python := comment.ReplaceAllString(text, "")
	e := entryOf(strings.TrimSpace(node), strings.TrimSpace(python), faultHash)
	e.Fault = cmp.Or(oddSpaceIn(text), e.Fault)
	return e
}

// cutQuoted reads the value at the start of a text, which is a quote, and returns the lines after it.
func cutQuoted(text string) (e Entry, rest string) {
	inQuotes := quoted.FindString(text)
	tail, rest, _ := strings.Cut(text[len(inQuotes):], "\n")
	if inQuotes == "" || !nothing.MatchString(tail) {
		return cutBadlyQuoted(text, inQuotes)
	}
	value := inQuotes[1 : len(inQuotes)-1]
	switch text[0] {
	case '"':
		e = entryOf(nodeEscapes.Replace(value), pythonDoubleEscapes.Replace(value), faultDoubleEscape)
	case '\'':
		e = entryOf(value, pythonSingleEscapes.Replace(value), faultSingleEscape)
	default:
		e = Entry{Readings: []string{value}, Fault: faultBacktick}
	}
	e.Fault = cmp.Or(e.Fault, oddSpaceIn(tail))
	return e, rest
}

// cutBadlyQuoted is cutQuoted for a value that doesn't end with its closing quote. inQuotes is the text up to that
// quote, or "" if there is none.
func cutBadlyQuoted(text, inQuotes string) (e Entry, rest string) {
	line, rest, _ := strings.Cut(text, "\n")
	node := readBare(line).Readings[0]
	e = Entry{Readings: []string{node, strings.Trim(node, quotes)}, Fault: faultUnclosed}
	// A quote on a later line is more likely the opening one of another value.
	if inQuotes != "" && !strings.Contains(inQuotes, "\n") {
		e.Fault = faultAfterQuote
	}
	return e, rest
}

// entryOf returns the entry for the readings of the two libraries. It has the fault if they differ.
func entryOf(node, python, fault string) Entry {
	e := Entry{Readings: slices.Compact([]string{node, python})}
	if node != python {
		e.Fault = fault
	}
	return e
}

func oddSpaceIn(text string) (fault string) {
	if strings.ContainsAny(text, oddSpaces) {
		return faultOddSpace
	}
	return ""
}

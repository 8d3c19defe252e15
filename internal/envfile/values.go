package envfile

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

var (
	// start matches a variable's line up to its value.
	start = regexp.MustCompile(`\A(?:export[\t\pZ]+)?([\w.-]+)[\t\pZ]*=[\t\pZ]*`)
	// quoted matches a value in quotes, which may span lines.
	quoted = regexp.MustCompile(`(?s)\A(?:"(?:\\.|[^"\\])*"|'[^']*'|` + "`[^`]*`)")
	// comment matches where a comment begins after a value without quotes.
	comment = regexp.MustCompile(`(\A|[\t\pZ])#`)

	newlines = strings.NewReplacer("\r\n", "\n", "\r", "\n")
	escapes  = strings.NewReplacer(`\n`, "\n", `\r`, "\r", `\"`, `"`, `\\`, `\`)
)

// Values returns the variables of a .env file as the bot is to get them, without quotes. Of two lines for one name, the
// last counts. Unlike Parse, it refuses a line that it doesn't understand, or that the dotenv libraries of JavaScript
// and Python would end at different places. The error has the line's number, and nothing of its value.
func Values(text string) (map[string]string, error) {
	text = newlines.Replace(text)
	values := make(map[string]string)
	for rest := text; ; {
		rest = strings.TrimSpace(rest)
		if rest == "" {
			return values, nil
		}
		if strings.HasPrefix(rest, "#") {
			_, rest, _ = strings.Cut(rest, "\n")
			continue
		}
		name, value, after, why := cutVariable(rest)
		if why != "" {
			linesBefore := strings.Count(strings.TrimRightFunc(text, unicode.IsSpace), "\n") - strings.Count(rest, "\n")
			return nil, fmt.Errorf("line %d: %s", linesBefore+1, why)
		}
		values[name] = value
		rest = after
	}
}

// cutVariable reads the variable at the start of a text, and returns the lines after it. why is "" if it succeeds.
func cutVariable(text string) (name, value, after, why string) {
	m := start.FindStringSubmatch(text)
	if m == nil {
		return "", "", "", "expected NAME=value; a value of several lines needs quotes"
	}
	text = text[len(m[0]):]
	if text == "" || !strings.ContainsAny(text[:1], "\"'`") {
		value, after, _ = strings.Cut(text, "\n")
		if at := comment.FindStringIndex(value); at != nil {
			value = value[:at[0]]
		}
		if strings.Contains(value, "#") {
			return "", "", "", "put the value in quotes, since some libraries take its # for the start of a comment"
		}
		return m[1], strings.TrimSpace(value), after, ""
	}
	inQuotes := quoted.FindString(text)
	if inQuotes == "" {
		return "", "", "", "the value lacks its closing quote"
	}
	tail, after, _ := strings.Cut(text[len(inQuotes):], "\n")
	if tail = strings.TrimSpace(tail); tail != "" && !strings.HasPrefix(tail, "#") {
		return "", "", "", "the value goes on after its closing quote; put it in another kind of quotes"
	}
	value = inQuotes[1 : len(inQuotes)-1]
	if inQuotes[0] == '"' {
		value = escapes.Replace(value)
	}
	return m[1], value, after, ""
}

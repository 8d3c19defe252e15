package messages

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	fence = "```"
	// maxLanguage bounds the bytes after a fence that are taken for the name of a language.
	maxLanguage = 20
)

// Split divides a text into messages of at most limit characters, none of them blank. It prefers to split after a line
// or a word. A code block that is split is closed in one message and reopened in the next. As the text grows, only the
// last message changes.
func Split(text string, limit int) (parts []string) {
	text = strings.TrimSpace(strings.ToValidUTF8(text, ""))
	for reopen := ""; text != ""; {
		room := limit - utf8.RuneCountInString(reopen)
		if len(prefix(text, room)) == len(text) {
			return append(parts, reopen+text)
		}
		head := upToBreak(prefix(text, room-len("\n"+fence)))
		part := strings.TrimRightFunc(reopen+head, unicode.IsSpace)
		text = text[len(head):]
		reopen = openFence(part)
		if reopen != "" {
			part += "\n" + fence
		}
		if part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}

// prefix returns up to n characters.
func prefix(text string, n int) string {
	for i := range text {
		if n == 0 {
			return text[:i]
		}
		n--
	}
	return text
}

// upToBreak drops an incomplete line or word from the end, unless it makes up more than a quarter of the text.
func upToBreak(text string) string {
	for _, space := range []string{"\n", " "} {
		if i := strings.LastIndex(text, space); i > len(text)*3/4 {
			return text[:i+1]
		}
	}
	return text
}

// openFence returns the line that reopens the code block in which a text ends, or "" if it ends outside of a block.
func openFence(text string) string {
	if strings.Count(text, fence)%2 == 0 {
		return ""
	}
	language, _, _ := strings.Cut(text[strings.LastIndex(text, fence)+len(fence):], "\n")
	if len(language) > maxLanguage || strings.Contains(language, " ") {
		language = ""
	}
	return fence + language + "\n"
}

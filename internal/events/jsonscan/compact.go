package jsonscan

import "encoding/binary"

// The functions here validate JSON that has no white space (RFC 8259). Each reads one piece of JSON that begins at
// index i, and returns the index after that piece, or -1 if the piece isn't valid. Like encoding/json, they don't check
// the encoding of strings.

// at returns b[i], or 0 outside of b.
func at(b []byte, i int) byte {
	if uint(i) < uint(len(b)) {
		return b[i]
	}
	return 0
}

// compactValue reads any value. It also returns -1 for a value that is nested more than 63 levels deep.
func compactValue(b []byte, i int) int {
	// levels is a stack of bits, with one bit for each open bracket: 1 for an object, 0 for an array. The lowest bit
	// is the innermost bracket. A leading 1 marks the bottom of the stack, so levels is 1 when no bracket is open.
	levels := uint64(1)
	for {
		switch c := at(b, i); {
		case c == '"':
			i = compactString(b, i)
		case c != '{' && c != '[':
			i = compactScalar(b, i)
		case at(b, i+1) == c+('}'-'{'): // {} or []: in ASCII, both pairs of brackets are equally far apart
			i += len("{}")
		case levels>>63 != 0: // the stack is full
			return -1
		case c == '{':
			levels = levels<<1 | 1
			i = compactName(b, i+1)
			continue
		default:
			levels <<= 1
			i++
			continue
		}
		// A value has ended. Close each bracket that follows, if it matches the innermost open bracket.
		for levels > 1 && at(b, i) == "]}"[levels&1] {
			levels >>= 1
			i++
		}
		if levels == 1 {
			return i
		}
		if at(b, i) != ',' {
			return -1
		}
		i++
		if levels&1 == 1 {
			i = compactName(b, i)
		}
	}
}

// compactName reads a member's name and its colon.
func compactName(b []byte, i int) int {
	if at(b, i) == '"' {
		i = compactString(b, i)
		if at(b, i) == ':' {
			return i + 1
		}
	}
	return -1
}

func compactString(b []byte, i int) int {
	for i++; ; {
		i = plainRun(b, i)
		if at(b, i) == '"' {
			return i + 1
		}
		if at(b, i) != '\\' {
			return -1
		}
		var char [4]byte
		_, n := escape(char[:0], b[i:])
		if n == 0 {
			return -1
		}
		i += n
	}
}

// plainRun returns the index of the first quote, backslash or control character at or after i, or
// an index outside b if there is none.
func plainRun(b []byte, i int) int {
	for ; i+word <= len(b); i += word {
		x := binary.LittleEndian.Uint64(b[i : i+word])
		if m := zeroBytes(x^'"'*ones) | zeroBytes(x^'\\'*ones) | (x-' '*ones)&^x&highs; m != 0 {
			return i + lowest(m)
		}
	}
	for i < len(b) && b[i] != '"' && b[i] != '\\' && b[i] >= ' ' {
		i++
	}
	return i
}

func compactScalar(b []byte, i int) int {
	switch at(b, i) {
	case 'n':
		return literal(b, i, "null")
	case 't':
		return literal(b, i, "true")
	case 'f':
		return literal(b, i, "false")
	case '-':
		i++
	}
	if at(b, i) == '0' {
		i++
	} else {
		i = digitRun(b, i)
	}
	if at(b, i) == '.' {
		i = digitRun(b, i+1)
	}
	if c := at(b, i); c == 'e' || c == 'E' {
		if c := at(b, i+1); c == '+' || c == '-' {
			i++
		}
		i = digitRun(b, i+1)
	}
	return i
}

func literal(b []byte, i int, want string) int {
	if end := i + len(want); end <= len(b) && string(b[i:end]) == want {
		return end
	}
	return -1
}

// digitRun reads one digit or more.
func digitRun(b []byte, i int) int {
	end := -1
	for ; at(b, i)-'0' <= 9; i++ {
		end = i + 1
	}
	return end
}

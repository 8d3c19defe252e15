package sim

import "regexp"

// stringOrNumber matches the tokens of JSON that may have digits.
var stringOrNumber = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*`)

var (
	zeroFraction = regexp.MustCompile(`^(-?\d+)\.0+$`)
	mayHaveFloat = regexp.MustCompile(`\.0+\s*[,\]}]`)
)

// withIntegers writes each number such as 24.0 as 24. Discord takes both for an integer, and Python writes the result
// of a division in the first way, as discord.py does with a poll's duration.
func withIntegers(body raw) raw {
	if !mayHaveFloat.Match(body) {
		return body
	}
	return stringOrNumber.ReplaceAllFunc(body, func(token []byte) []byte {
		return zeroFraction.ReplaceAll(token, []byte("$1"))
	})
}

// idIn reads an id from a value that decode has returned. discord.py sends ids as numbers.
func idIn(value any) ID { return read[ID](encode(value)) }

package userinput

import (
	"errors"
	"math/big"
	"regexp"
	"strings"
	"time"
)

var (
	errDuration = errors.New("must be a duration with a unit, such as 30s, 15m, 12h, 1d or 2w")
	errLong     = errors.New("the duration is too long")
	errSize     = errors.New("must be a size, such as 64MiB or 1.5GB")
)

// longestAmount bounds the text of a duration or a size.
const longestAmount = 100

// amount matches a number and its unit at the start of a text.
var amount = regexp.MustCompile(`^(\d+\.?\d*|\.\d+) *([^\d. ]+) *`)

// timeUnits has no capitals: 1M would be a month to some, and a minute to others.
var timeUnits = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond, "μs": time.Microsecond,
	"ms": time.Millisecond, "s": time.Second, "m": time.Minute, "min": time.Minute, "h": time.Hour,
	"d": 24 * time.Hour, "w": 7 * 24 * time.Hour,
}

// Duration reads what time.ParseDuration does, and also days, weeks and spaces: 1d, 1.5w, 1d 12h. A day
// has 24 hours.
func Duration(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	rest, negative := strings.CutPrefix(text, "-")
	if !negative {
		rest = strings.TrimPrefix(rest, "+")
	}
	if rest == "" || len(rest) > longestAmount {
		return 0, errDuration
	}
	sum := new(big.Int)
	for rest != "" {
		m := amount.FindStringSubmatch(rest)
		if m == nil || timeUnits[m[2]] == 0 {
			return 0, errDuration
		}
		sum.Add(sum, multiply(m[1], int64(timeUnits[m[2]])))
		rest = rest[len(m[0]):]
	}
	if negative {
		sum.Neg(sum)
	}
	if !sum.IsInt64() {
		return 0, errLong
	}
	return time.Duration(sum.Int64()), nil
}

// sizeUnits are in lower case. A single letter is binary, as it is for systemd and Docker.
var sizeUnits = map[string]int64{
	"b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	"k": 1 << 10, "m": 1 << 20, "g": 1 << 30, "t": 1 << 40,
	"ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40,
	"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
}

// Size reads a number of bytes: 64MiB, 64Mi, 64M, or 1.5 GB. A whole number without a unit is multiplied by bare.
func Size(text string, bare int64) (int64, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	if len(text) > longestAmount {
		return 0, errSize
	}
	n, err := Whole(text)
	switch m := amount.FindStringSubmatch(text); {
	case err == nil && n.Sign() >= 0:
		n.Mul(n, big.NewInt(bare))
	case m != nil && m[0] == text && sizeUnits[m[2]] != 0:
		n = multiply(m[1], sizeUnits[m[2]])
	default:
		return 0, errSize
	}
	if !n.IsInt64() {
		return 0, errLarge
	}
	return n.Int64(), nil
}

// multiply multiplies a number that amount has matched, and drops the fraction.
func multiply(number string, unit int64) *big.Int {
	whole, fraction, _ := strings.Cut(number, ".")
	n, _ := new(big.Int).SetString(whole+fraction, 10)
	scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(len(fraction))), nil)
	return n.Quo(n.Mul(n, big.NewInt(unit)), scale)
}

// Package userinput reads what people type into files, flags and variables as they mean
// it: a text stays the text, a number keeps its digits.
package userinput

import (
	"errors"
	"math/big"
	"strconv"
	"strings"
)

var (
	errWhole = errors.New("must be a whole number")
	errLarge = errors.New("the number is too large")
	errTruth = errors.New("must be true or false")
)

// precision has room for every digit of a 64-bit number that is written with
// decimals or an exponent.
const precision = 256

// Whole reads a whole number: 42, 0042, 1_000, 1e3 or 0x2a. A leading zero doesn't mean octal.
// Errors don't quote the text.
func Whole(text string) (*big.Int, error) {
	f, _, err := big.ParseFloat(strings.TrimSpace(text), 0, precision, big.ToNearestEven)
	switch {
	case err != nil || f.IsInf() || !f.IsInt():
		return nil, errWhole
	case f.MantExp(nil) > 64:
		return nil, errLarge
	}
	n, _ := f.Int(nil)
	return n, nil
}

// Int is Whole for an int.
func Int(text string) (int, error) {
	n, err := Whole(text)
	if err != nil {
		return 0, err
	}
	fitsInt := n.IsInt64() && int64(int(n.Int64())) == n.Int64()
	if !fitsInt {
		return 0, errLarge
	}
	return int(n.Int64()), nil
}

// Bool reads true, yes, on, 1 and their opposites, in any case.
func Bool(text string) (bool, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	switch text {
	case "yes", "on", "y":
		return true, nil
	case "no", "off", "n":
		return false, nil
	}
	v, err := strconv.ParseBool(text)
	if err != nil {
		return false, errTruth
	}
	return v, nil
}

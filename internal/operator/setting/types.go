package setting

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/botnode/botnode/internal/input/userinput"
)

// Type says which values a setting can have.
type Type struct {
	// Parse checks what a person has typed, and returns it in the usual spelling.
	Parse func(text string) (Value, error)
	// Limits are valid values at both ends of what the type allows. Tests try them for each row.
	Limits []string
	// IsText means that a value needs quotes in a file.
	IsText bool
}

// NoLimit is the upper limit of a Number or a Size that has none.
const NoLimit = math.MaxInt

// Custom is the type of a setting whose own code reads and checks its values.
func Custom() Type {
	return Type{Parse: func(text string) (Value, error) { return Value(text), nil }}
}

// Switch is true or false.
func Switch() Type {
	parse := func(text string) (Value, error) {
		isOn, err := userinput.Bool(text)
		if err != nil {
			return "", fmt.Errorf("invalid value %q: %w", text, err)
		}
		return Value(strconv.FormatBool(isOn)), nil
	}
	return Type{Parse: parse, Limits: []string{"false", "true"}}
}

// Choice is one of two or more words.
func Choice(words ...string) Type {
	parse := func(text string) (Value, error) {
		if !slices.Contains(words, text) {
			last := len(words) - 1
			return "", fmt.Errorf("invalid value %q: must be %s or %s",
				text, strings.Join(words[:last], ", "), words[last])
		}
		return Value(text), nil
	}
	return Type{Parse: parse, Limits: words}
}

// Number is an integer.
func Number(least, most int) Type {
	parse := func(text string) (Value, error) {
		n, err := userinput.Int(text)
		if err != nil || n < least || n > most {
			return "", fmt.Errorf("invalid number %q: must be an integer, %s", text, rangeText(least, most))
		}
		return Value(strconv.Itoa(n)), nil
	}
	return Type{Parse: parse, Limits: []string{strconv.Itoa(least), strconv.Itoa(most)}}
}

// Size is a number of bytes, which may be typed with a unit.
func Size(least, most int) Type {
	parse := func(text string) (Value, error) {
		n, err := userinput.Size(text, 1)
		if err != nil {
			return "", fmt.Errorf("%q: %w", text, err)
		}
		isAboveLimit := most != NoLimit && n > int64(most)
		if n < int64(least) || isAboveLimit {
			return "", fmt.Errorf("invalid size %q: the number of bytes must be %s", text, rangeText(least, most))
		}
		return Value(strconv.FormatInt(n, 10)), nil
	}
	return Type{Parse: parse, Limits: []string{strconv.Itoa(least), strconv.Itoa(most)}}
}

func rangeText(least, most int) string {
	if most == NoLimit {
		return fmt.Sprintf("%d or greater", least)
	}
	return fmt.Sprintf("from %d to %d", least, most)
}

// Duration is a length of time.
func Duration(least, most time.Duration) Type {
	parse := func(text string) (Value, error) {
		d, err := userinput.Duration(text)
		if err != nil || d < least || d > most {
			return "", fmt.Errorf("invalid duration %q: must have a unit, and be between %s and %s",
				text, brief(least), brief(most))
		}
		return Value(d.String()), nil
	}
	return Type{Parse: parse, Limits: []string{least.String(), most.String()}}
}

// brief writes 24h for 24h0m0s.
func brief(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}

// Text is any text of up to most characters.
func Text(most int) Type {
	parse := func(text string) (Value, error) {
		if !utf8.ValidString(text) {
			return "", errors.New("the text isn't valid UTF-8")
		}
		if n := utf8.RuneCountInString(text); n > most {
			return "", fmt.Errorf("the text is too long: it has %d characters, and may have %d", n, most)
		}
		return Value(text), nil
	}
	return Type{Parse: parse, Limits: []string{"", strings.Repeat("#", most)}, IsText: true}
}

// Value is a valid value in its usual spelling. Its methods panic if the setting has another type, which is a mistake
// in the calling code.
type Value string

// Bool returns the value of a Switch.
func (v Value) Bool() bool { return must(strconv.ParseBool(string(v))) }

// Int returns the value of a Number or a Size.
func (v Value) Int() int64 { return must(strconv.ParseInt(string(v), 10, 64)) }

// Duration returns the value of a Duration.
func (v Value) Duration() time.Duration { return must(time.ParseDuration(string(v))) }

func must[T any](value T, err error) T {
	if err != nil {
		panic(fmt.Errorf("setting: a value is read as the wrong type: %w", err))
	}
	return value
}

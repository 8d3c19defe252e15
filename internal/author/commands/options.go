package commands

import (
	"fmt"
	"math"
	"slices"
	"unicode/utf8"

	dgo "github.com/disgoorg/disgo/discord"
)

// checkOptions refuses options that Discord would refuse. of is their command or subcommand as a user types it.
func checkOptions(of string, options []definition) error {
	if len(options) > maxOptions {
		return fmt.Errorf("botnode: %s has %d options, but Discord allows at most %d: "+
			"split it into subcommands, or merge options into choices", of, len(options), maxOptions)
	}
	for i, o := range options {
		if err := o.checkTexts(of + " option"); err != nil {
			return err
		}
		if err := o.checkPosition(of, options[:i]); err != nil {
			return err
		}
		if err := o.checkValues(); err != nil {
			return fmt.Errorf("botnode: option %q of %s %w", o.Name, of, err)
		}
		if err := checkOptions(of+" "+o.Name, o.Options); err != nil {
			return err
		}
	}
	return nil
}

// checkPosition checks an option against the options before it, which are already known to be valid.
func (d definition) checkPosition(of string, before []definition) error {
	if slices.ContainsFunc(d.Options, definition.isSubcommand) && d.Type == dgo.ApplicationCommandOptionTypeSubCommand {
		return fmt.Errorf("botnode: subcommand %s %s can't have subcommands: make it a subcommand group", of, d.Name)
	}
	if len(before) == 0 {
		return nil
	}
	switch last := before[len(before)-1]; {
	case slices.ContainsFunc(before, func(o definition) bool { return o.Name == d.Name }):
		return fmt.Errorf("botnode: %s has two options named %q: rename one", of, d.Name)
	case d.isSubcommand() != last.isSubcommand():
		return fmt.Errorf("botnode: %s mixes subcommands and options: move the options into the subcommands", of)
	case d.Required && !last.Required:
		return fmt.Errorf("botnode: %s: required option %q must come before optional %q", of, d.Name, last.Name)
	}
	return nil
}

// checkValues checks what an option lets a user enter. The error continues a sentence about the option.
func (d definition) checkValues() error {
	switch {
	case len(d.Choices) > maxChoices:
		return fmt.Errorf("has %d choices, but Discord allows at most %d: use Autocomplete", len(d.Choices), maxChoices)
	case len(d.Choices) > 0 && d.Autocomplete:
		return fmt.Errorf("has %d choices and Autocomplete: Discord allows only one of the two", len(d.Choices))
	case !ordered(-maxNumber, d.MinValue, d.MaxValue, maxNumber):
		return fmt.Errorf("needs MinValue <= MaxValue, both within ±%d", int64(maxNumber))
	case !ordered(0, d.MinLength, d.MaxLength, maxInput), d.MaxLength != nil && *d.MaxLength == 0:
		return fmt.Errorf("needs 0 <= MinLength <= MaxLength, and a MaxLength of 1 to %d", maxInput)
	}
	for _, choice := range d.Choices {
		if err := choice.checkChoice(); err != nil {
			return err
		}
	}
	return nil
}

func (d definition) checkChoice() error {
	for _, name := range texts(d.Name, d.Names) {
		if !fits(name, maxText) {
			return fmt.Errorf("has invalid choice %q: name must have 1 to %d characters", name, maxText)
		}
	}
	if text, ok := d.Value.(string); ok && utf8.RuneCountInString(text) > maxText {
		return fmt.Errorf("has invalid choice %q: value is longer than %d characters", d.Name, maxText)
	}
	if number, ok := d.Value.(float64); ok && math.Abs(number) > maxNumber {
		return fmt.Errorf("has invalid choice %q: value exceeds ±%d: use a string option instead",
			d.Name, int64(maxNumber))
	}
	return nil
}

// ordered reports whether floor <= low <= high <= ceiling. A bound that is nil is left out.
func ordered(floor float64, low, high *float64, ceiling float64) bool {
	all := []float64{floor}
	for _, bound := range []*float64{low, high} {
		if bound != nil {
			all = append(all, *bound)
		}
	}
	return slices.IsSorted(append(all, ceiling))
}

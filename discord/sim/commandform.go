package sim

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Discord's bounds of a command (interactions/application-commands.mdx, "Application
// Command Object").
const (
	maxOptions      = 25
	maxChoices      = 25
	maxCommandName  = 32
	maxCommandText  = 100  // of a description, and of a choice's name and value
	maxCommandTotal = 8000 // of all names, descriptions and values together
)

// commandName matches the valid names of slash commands and options ("Application Command Naming").
var commandName = regexp.MustCompile(`^[-_\p{L}\p{N}\p{Devanagari}\p{Thai}]{1,32}$`)

// commandForm is a command as a bot defines it.
type commandForm struct {
	Name        string       `json:"name"`
	Type        int          `json:"type"` // 0 means 1, a slash command
	Description string       `json:"description"`
	Options     []optionForm `json:"options"`

	// Who may use it, and where.
	Permissions *Permissions `json:"default_member_permissions"`
	Contexts    []int        `json:"contexts"`
	Installs    []int        `json:"integration_types"`
	InDMs       *bool        `json:"dm_permission"`
}

type optionForm struct {
	Type        int          `json:"type"`
	Name        string       `json:"name"`
	Description string       `json:"description"`
	Required    bool         `json:"required"`
	Choices     []choiceForm `json:"choices"`
	Options     []optionForm `json:"options"`

	Autocomplete bool         `json:"autocomplete"`
	Names        translations `json:"name_localizations"`

	// Bounds of a number, and of a text's length.
	MinValue  *float64 `json:"min_value"`
	MaxValue  *float64 `json:"max_value"`
	MinLength *float64 `json:"min_length"`
	MaxLength *float64 `json:"max_length"`
}

type choiceForm struct {
	Name  string       `json:"name"`
	Value any          `json:"value"`
	Names translations `json:"name_localizations"`
}

// formProblem is a validation error of a form's field, with the field's path.
type formProblem struct {
	path          []string
	code, message string
}

func problem(code, message string, path ...string) *formProblem {
	return &formProblem{path, code, message}
}

// under prefixes a problem's path with the enclosing fields.
func (p *formProblem) under(path ...string) *formProblem {
	if p != nil {
		p.path = append(path, p.path...)
	}
	return p
}

// reply returns the problem as Discord's error response (reference.mdx, "Error Messages").
func (p *formProblem) reply() reply {
	errs := obj{"_errors": []obj{{"code": p.code, "message": p.message}}}
	for _, field := range slices.Backward(p.path) {
		errs = obj{field: errs}
	}
	return reply{
		status: http.StatusBadRequest, body: obj{"code": 50035, "message": "Invalid Form Body", "errors": errs},
	}
}

// readCommand parses and validates a command.
func readCommand(r []byte) (f commandForm, p *formProblem) {
	if json.Unmarshal(r, &f) != nil {
		return f, problem("DICT_TYPE_CONVERT", "Only dictionaries may be used in a DictType")
	}
	f.Type = max(f.Type, 1)
	return f, f.check()
}

func (f *commandForm) check() *formProblem {
	if f.Name == "" {
		return problem("BASE_TYPE_REQUIRED", "This field is required", "name")
	}
	if f.Type == typeEntryPoint {
		return length(f.Name, maxCommandName, "name")
	}
	if f.Type != 1 {
		if f.Description != "" || len(f.Options) > 0 {
			return problem("APPLICATION_COMMAND_INVALID_DESCRIPTION",
				"Context menu commands cannot have a description or options", "description")
		}
		return length(f.Name, maxCommandName, "name")
	}
	if p := named(f.Name, f.Description); p != nil {
		return p
	}
	if p := checkOptions(f.Options); p != nil {
		return p
	}
	if size := textLen(f.Name, f.Description) + optionsLen(f.Options); size > maxCommandTotal {
		return problem("APPLICATION_COMMAND_TOO_LARGE",
			fmt.Sprintf("Command exceeds maximum size (%d)", maxCommandTotal))
	}
	return nil
}

// named checks what slash commands and options have in common.
func named(name, description string) *formProblem {
	if !commandName.MatchString(name) || strings.ToLower(name) != name {
		return problem("APPLICATION_COMMAND_INVALID_NAME", "Command name is invalid", "name")
	}
	return length(description, maxCommandText, "description")
}

func length(text string, most int, field string) *formProblem {
	return oneTo(textLen(text), most, field)
}

func checkOptions(list []optionForm) *formProblem {
	if len(list) > maxOptions {
		return problem("BASE_TYPE_MAX_LENGTH", fmt.Sprintf("Must be %d or fewer in length.", maxOptions), "options")
	}
	seen := map[string]bool{}
	for i, o := range list {
		at := []string{"options", strconv.Itoa(i)}
		switch {
		case seen[o.Name]:
			return problem("APPLICATION_COMMAND_OPTIONS_NAME_ALREADY_EXISTS",
				"Option name already exists", "name").under(at...)
		case o.Required && i > 0 && !list[i-1].Required:
			return problem("APPLICATION_COMMAND_OPTIONS_REQUIRED_INVALID",
				"Required options must be placed before non-required options").under(at...)
		}
		seen[o.Name] = true
		if p := o.check(); p != nil {
			return p.under(at...)
		}
	}
	return nil
}

func (o *optionForm) check() *formProblem {
	if p := named(o.Name, o.Description); p != nil {
		return p
	}
	if p := checkChoices(o.Choices); p != nil {
		return p
	}
	return checkOptions(o.Options)
}

// optionsLen counts the characters of options and of what is in them.
func optionsLen(list []optionForm) (n int) {
	for _, o := range list {
		n += textLen(o.Name, o.Description) + optionsLen(o.Options)
		for _, c := range o.Choices {
			n += textLen(c.Name, fmt.Sprint(c.Value))
		}
	}
	return n
}

func textLen(texts ...string) (n int) {
	for _, t := range texts {
		n += utf8.RuneCountInString(t)
	}
	return n
}

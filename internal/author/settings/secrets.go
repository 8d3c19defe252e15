package settings

import (
	"net/url"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/internal/input/userinput"
)

// secretName matches the names of settings that hold a secret. It doesn't match words such as "author" or "keyword".
var secretName = regexp.MustCompile(
	`(?i)token|secret|passw|passphrase|credential|webhook|authorization|keys?($|[^a-z])|` +
		`(^|[^a-z])(auth|dsn|pass|pwd)($|[^a-z])`)

// Values collects the values of a program's own settings, by whether they look like secrets. botnode can only guess,
// since it doesn't know what the settings mean.
type Values struct {
	// Secrets are the values whose setting is named like a secret, and the passwords in URLs.
	Secrets []string
	// Others are the remaining values, which may be secrets too. Numbers and durations are left out.
	Others []string
}

// AddFile adds all values in the configuration file's section app, however deeply they are nested.
func (v *Values) AddFile(app *yaml.Node) { v.addNode(app, false) }

// AddEnviron adds the values of the variables with the settings' prefix.
func (v *Values) AddEnviron(environ []string) {
	for _, pair := range environ {
		name, text, _ := strings.Cut(pair, "=")
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		v.add(text, secretName.MatchString(name))
		if strings.Contains(text, ",") { // it may be a list
			for item := range strings.SplitSeq(text, ",") {
				v.add(item, secretName.MatchString(name))
			}
		}
	}
}

func (v *Values) addNode(n *yaml.Node, secret bool) {
	switch n.Kind {
	case yaml.MappingNode:
		for key, value := range userinput.Pairs(n) {
			v.addNode(value, secret || secretName.MatchString(userinput.Text(key)))
		}
	case yaml.SequenceNode:
		for _, item := range n.Content {
			v.addNode(item, secret)
		}
	default:
		if userinput.HasTag(n) {
			v.add(n.Tag, secret) // in a text field, a lone tag is the text
		}
		if n.Value != "" {
			v.add(n.Value, secret)
		}
	}
}

// number matches ids and amounts.
var number = regexp.MustCompile(`^[-+\d.]*$`)

func (v *Values) add(text string, secret bool) {
	if u, err := url.Parse(strings.TrimSpace(text)); err == nil {
		if password, ok := u.User.Password(); ok {
			_, escaped, _ := strings.Cut(u.User.String(), ":")
			v.Secrets = append(v.Secrets, password, escaped)
		}
	}
	_, err := userinput.Duration(text)
	switch {
	case secret:
		v.Secrets = append(v.Secrets, text)
	case err != nil && !number.MatchString(text):
		v.Others = append(v.Others, text)
	}
}

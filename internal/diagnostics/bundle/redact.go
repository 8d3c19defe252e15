package bundle

import (
	"regexp"
	"strings"

	"github.com/botnode/botnode/internal/diagnostics/redact"
)

// shapes match secrets that the caller didn't list. The first group of each is kept.
var shapes = []*regexp.Regexp{
	// Discord bot tokens, and botnode's own tokens.
	regexp.MustCompile(`()\b[\w-]{18,}\.[\w-]{6,7}\.[\w-]{27,}`),
	regexp.MustCompile(`(\bbn(?:admin|join|backup|client)[\w-]*\.)[\w.~-]+`),
	// The URL of a webhook or an interaction is a credential.
	regexp.MustCompile(`(/(?:webhooks|interactions)/\d+/)[\w-]+`),
	regexp.MustCompile(`(\b[a-z][a-z0-9+.-]*://)[^/\s"'@]+@`),
	// Values labeled as secrets, as in token=..., "api_key":"..." or Authorization: Bearer ...
	regexp.MustCompile(`(?i)((?:authorization|token|secret|passw(?:or)?d|api[_-]?key|credentials?)` +
		`\\?["']?\s*[:=]\s*\\?["']?(?:(?:bot|bearer|basic)\s+)?)[^\s"'\\,;&}\[]{6,}`),
}

// Redact redacts the given secrets from text, and anything else that looks like a secret.
func Redact(text []byte, secrets []string) []byte {
	text = []byte(redact.New(secrets)(string(text)))
	for _, shape := range shapes {
		text = shape.ReplaceAll(text, []byte("${1}"+redact.Hidden))
	}
	return text
}

// secretName matches the names of variables that hold a secret. Secrets skips those that name a file.
var secretName = regexp.MustCompile(`(?i)(token|secret|passw|key|credential|auth|dsn|_url$|_headers$)`)

// Secrets returns the values of the variables in environ (as from os.Environ) whose names suggest a
// secret.
func Secrets(environ []string) (out []string) {
	for _, e := range environ {
		name, value, _ := strings.Cut(e, "=")
		if secretName.MatchString(name) && !strings.HasSuffix(name, "_FILE") && len(value) >= redact.Shortest {
			out = append(out, value)
		}
	}
	return out
}

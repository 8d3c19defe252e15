package setup

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"strings"

	"github.com/botnode/botnode/internal/hosts/ssh"
)

//go:embed scripts/*.sh
var scripts embed.FS

// maxOutput bounds what a script may print, unless its caller reads the output itself.
const maxOutput = 32 << 20

// script joins the named files of the folder scripts, without their comments.
func script(names ...string) string {
	var text strings.Builder
	for _, name := range names {
		file, _ := scripts.ReadFile("scripts/" + name + ".sh") // the names are constants
		text.WriteString(withoutComments(string(file)))
	}
	return text.String()
}

// withoutComments drops the lines that are empty or only a comment.
func withoutComments(text string) string {
	var kept strings.Builder
	for line := range strings.Lines(strings.ReplaceAll(text, "\r", "")) {
		trimmed := strings.TrimSpace(line)
		if trimmed != "" && !strings.HasPrefix(trimmed, "#") {
			kept.WriteString(line)
		}
	}
	return kept.String()
}

// output runs a script on a host, and returns what it prints.
func output(ctx context.Context, h ssh.Host, s ssh.Script) (string, error) {
	var out boundedBuffer
	s.Stdout = &out
	err := ssh.Run(ctx, h, s)
	return out.text.String(), err
}

// boundedBuffer collects up to maxOutput bytes.
type boundedBuffer struct{ text bytes.Buffer }

// Write implements io.Writer.
func (b *boundedBuffer) Write(p []byte) (int, error) {
	if b.text.Len()+len(p) > maxOutput {
		return 0, errors.New("the host has printed too much")
	}
	return b.text.Write(p)
}

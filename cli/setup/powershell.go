package setup

import (
	"strings"

	"github.com/botnode/botnode/internal/base/shellword"
)

// putInPowerShell is putCommand for PowerShell. Its version 5, which Windows brings along, has no &&, and spoils bytes
// that go through a pipe. So the archive comes as text.
func (c *dataCopy) putInPowerShell(paths []string) string {
	var commands []string
	folder, isRemote := c.source.(*Folder)
	if isRemote {
		asText := "bash -o pipefail -c " + shellword.Quote(c.tarLine(folder, paths)+" | base64")
		commands = []string{
			"$old = New-Item -Type Directory -Path ([IO.Path]::GetTempPath()) -Name (New-Guid); " +
				"$text = ssh " + loginOf(folder) + " " + powerShellWord(asText),
			`[IO.File]::WriteAllBytes("$old/.tar", [Convert]::FromBase64String($text)); tar -xf "$old/.tar" -C "$old"`,
		}
	}
	for _, name := range paths {
		put := "botnode files put " + powerShellWord("./"+name)
		if isRemote {
			put += " --from (Join-Path $old " + powerShellWord(name) + ")"
		}
		commands = append(commands, put)
	}
	for i := 1; i < len(commands); i++ {
		commands[i] = "if (!$LASTEXITCODE) { " + commands[i] + " }"
	}
	return strings.Join(commands, "; ")
}

// doubleQuotes doubles each character that PowerShell takes for a single quote.
var doubleQuotes = strings.NewReplacer("'", "''", "‘", "‘‘", "’", "’’", "‚", "‚‚", "‛", "‛‛")

// powerShellWord makes a text one word for PowerShell.
func powerShellWord(text string) string { return "'" + doubleQuotes.Replace(text) + "'" }

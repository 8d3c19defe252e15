package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/botnode/botnode/cli/start"
)

// Two values that have the form of Discord's tokens.
var (
	ownToken   = strings.Repeat("M", 26) + ".second." + strings.Repeat("x", 38)
	otherToken = strings.Repeat("N", 26) + ".second." + strings.Repeat("y", 38)
)

// inFolderWith changes to a folder whose .env is text, with the tokens in place of @ and %.
func inFolderWith(t *testing.T, text string) {
	t.Chdir(t.TempDir())
	text = strings.NewReplacer("@", ownToken, "%", otherToken).Replace(text)
	must(t, os.WriteFile(start.EnvFile, []byte(text), 0o600))
}

func wantToken(t *testing.T, want string, vars map[string]string, args ...string) {
	t.Helper()
	c, err := configOf(t, Options{}, vars, append(args, "--", "node")...)
	must(t, err)
	if got := c.Node.Bots[0].Token; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestEnvFileForms(t *testing.T) {
	utf16 := strings.Join(strings.Split("TOKEN="+ownToken+"\r\n", ""), "\x00") + "\x00"
	for name, text := range map[string]string{
		"plain":                "DISCORD_TOKEN=@",
		"Notepad":              "\ufeffTOKEN=@\r\nPREFIX=!\r\n",
		"PowerShell":           "\xff\xfe" + utf16,
		"UTF-16, no mark":      utf16,
		"Latin-1":              "# f\xfcr den Bot\nTOKEN=@",
		"export":               "  export BOT_TOKEN = 'Bot @' # it's mine",
		"comments":             "#TOKEN=%\ntoken=@ # mine",
		"any name":             "TOKEN=of-another-service\nmy-bot: \"@\"",
		"a disputed neighbour": "COLOR=#5865F2\rTOKEN=@#mine",
		"twice":                "TOKEN=%\nTOKEN=@\nDISCORD_TOKEN=@",
		"reference":            "LIVE=@\nTOKEN=${LIVE}",
		"other lines":          "[bot]\n// fill in\nNOTE=\"a\nOLD=%\n\"\nDISCORD_TOKEN=\nTOKEN=`@`",
		"botnode's choice":     "TOKEN=%\nBOTNODE_TOKEN=@",
	} {
		t.Run(name, func(t *testing.T) {
			inFolderWith(t, text)
			wantToken(t, ownToken, nil)
		})
	}
}

func TestEnvFileComesLast(t *testing.T) {
	inFolderWith(t, "TOKEN=simulated")
	wantToken(t, "simulated", map[string]string{"TOKEN": "of-another-service"})
	wantToken(t, otherToken, map[string]string{"TOKEN": otherToken})
	wantToken(t, "given", map[string]string{"DISCORD_TOKEN": "given"})
	if _, err := configOf(t, Options{}, nil); err == nil {
		t.Error("a node without a worker has read the file")
	}
}

func TestEnvFileMistakes(t *testing.T) {
	for text, want := range map[string]string{
		"TOKEN=@\nDEV_TOKEN=%": ".env has different tokens in DEV_TOKEN and TOKEN",
		"TOKEN=\"\"":           "put DISCORD_TOKEN=... in ./.env",
		"TOKEN=encrypted:@":    "TOKEN in .env is not a Discord token",
		"TOKEN=\"@":            "TOKEN in .env, line 1: the value lacks its closing quote",
		"\nTOKEN=abc#def":      "TOKEN in .env, line 2: dotenv for Node.js ends the value at its #",
		"TOKEN=#@":             "TOKEN in .env, line 1: dotenv for Node.js ends the value at its #",
		"TOKEN=@ and more":     "TOKEN in .env: the token contains whitespace",
	} {
		inFolderWith(t, text)
		_, err := configOf(t, Options{}, nil, "--", "node")
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), ownToken) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
		wantToken(t, "", nil, "--cluster-tls") // its cluster may have the token
	}
}

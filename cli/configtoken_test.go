package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// writeInto writes files, each given as NAME=TEXT, with the tokens in place of @ and %.
func writeInto(t *testing.T, dir string, files ...string) {
	for _, file := range files {
		name, text, _ := strings.Cut(strings.NewReplacer("@", ownToken, "%", otherToken).Replace(file), "=")
		name = filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(name), 0o700))
		must(t, os.WriteFile(name, []byte(text), 0o600))
	}
}

func TestTokenInConfig(t *testing.T) {
	utf16 := "\xff\xfe" + strings.Join(strings.Split(`{"token": "`+ownToken+`"}`, ""), "\x00") + "\x00"
	for name, files := range map[string][]string{
		"JSON":        {`config.json={"prefix": "#", "site": "https://a", "bot": {"token": "@"}}`, ".env=PREFIX=!"},
		"Notepad":     {"config.json=\ufeff{\r\n\"token\": \"Bot @\"\r\n}"},
		"PowerShell":  {"config.json=" + utf16},
		"JavaScript":  {"src/config.js=// it's '%'\n/* token: '%',\n*/ module.exports = {token: `@`}"},
		"Python":      {"config.py='''\ntoken = '%'\n'''\n# f\xfcr '%'\ntoken = '@'"},
		"YAML":        {"config/settings.yml=name: Joe's bot\r\ntoken: @ # %\r\n"},
		"a template":  {`config.example.json="%"`, "token.txt=@", "config.ini=; token=%\ntoken=@"},
		".env counts": {`config.json="%"`, ".env=TOKEN=@"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			writeInto(t, ".", files...)
			wantToken(t, ownToken, nil)
		})
	}
}

func TestDoubtfulTokenInConfig(t *testing.T) {
	t.Chdir(t.TempDir())
	writeInto(t, ".", `config.json={"token": "simulated"}`)
	wantToken(t, "simulated", nil)
	wantToken(t, "", nil, "--cluster-tls") // its cluster may have the token

	writeInto(t, ".", `config.json={"token": "@"}`, `config.dev.json={"token": "%"}`)
	_, err := configOf(t, Options{}, nil, "--", "node")
	const want = "different tokens in config.dev.json and config.json"
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), ownToken) {
		t.Error(err)
	}
}

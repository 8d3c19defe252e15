package demo

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

//go:embed bot.js
var botSource []byte

// installLimit is how long npm may take to install discord.js.
const installLimit = 5 * time.Minute

// errNoNodeJS is returned where the demo of a worker can't run.
var errNoNodeJS = errors.New("--worker needs Node.js, and `node` isn't in PATH: install it, or omit --worker")

// findScript prints the folder node_modules that has discord.js 14, or fails.
const findScript = `
const file = require.resolve('discord.js');
if (!require(file).version.startsWith('14.')) process.exit(1);
console.log(file.slice(0, file.lastIndexOf('node_modules') + 'node_modules'.length));`

// installedModules returns the folder in which a program in the current folder finds discord.js 14, or "".
func installedModules(ctx context.Context) string {
	out, err := exec.CommandContext(ctx, "node", "-e", findScript).Output()
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(out))
}

// prepareBot writes the bot into dir, and returns the node_modules folder that has discord.js. If discord.js isn't
// installed, prepareBot installs it.
func prepareBot(ctx context.Context, dir string, screen *screen) (modules string, err error) {
	if _, err := exec.LookPath("node"); err != nil {
		return "", errNoNodeJS
	}
	// The empty package.json keeps Node.js and npm from using a package.json in a parent folder.
	err = errors.Join(
		os.WriteFile(filepath.Join(dir, "bot.js"), botSource, 0o600),
		os.WriteFile(filepath.Join(dir, "package.json"), []byte("{}\n"), 0o600),
	)
	if err != nil {
		return "", err
	}
	modules = installedModules(ctx)
	if modules != "" {
		screen.event(time.Now(), "bot.js", "uses the discord.js in %s", modules)
		return modules, nil
	}
	screen.event(time.Now(), "npm", "discord.js 14 not found here: downloading it into a temporary directory")
	ctx, cancel := context.WithTimeout(ctx, installLimit)
	defer cancel()
	npm := exec.CommandContext(ctx, "npm", "install", "--ignore-scripts", "--no-audit", "--no-fund",
		"--loglevel=error", "--cache=.cache", "discord.js@14")
	npm.Dir = dir
	npm.WaitDelay = time.Second
	if out, err := npm.CombinedOutput(); ctx.Err() != nil {
		return "", fmt.Errorf("npm install: %w", ctx.Err())
	} else if err != nil {
		return "", fmt.Errorf("npm install: %w; "+
			"to skip the download, run the demo in a directory that has discord.js 14\n%s", err, out)
	}
	return filepath.Join(dir, "node_modules"), nil
}

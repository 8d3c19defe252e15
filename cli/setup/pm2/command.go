package pm2

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/input/configfile"
)

// This file makes a command of pm2's script, interpreter and arguments, which works in any copy of the bot's folder.

var (
	capital  = regexp.MustCompile(`([a-z])([A-Z])`)
	absolute = regexp.MustCompile(`^(/|~|[A-Za-z]:/)`)
	// argument matches a word of a text that pm2 splits, as its key args.
	argument = regexp.MustCompile(`[^\s"'=]+=(?:"[^"]*"|'[^']*')|"[^"]*"|'[^']*'|\S+`)
	// installed matches a program of the system, of a version manager or of a virtual environment.
	installed  = regexp.MustCompile(`(^|/)(s?bin|Scripts|shims|nodejs|share/pnpm)/[^/]+$`)
	python     = regexp.MustCompile(`^python[\d.]*$`)
	plainLine  = regexp.MustCompile(`^[\w@:,+=./ -]+$`)
	assignment = regexp.MustCompile(`(^|\s)[A-Za-z_]\w*=`)
	longWord   = regexp.MustCompile(`[\w.-]{50,}`)
	callsPM2   = regexp.MustCompile(`(?m)^([^#\n]*[\s/"';&])?pm2(-runtime|-docker|-dev)?(@\S+)?(\s|$)`)
)

// interpreters are pm2's for the scripts of bots, but Python has the name that every host knows.
var interpreters = map[string]string{
	".js": "node", ".cjs": "node", ".mjs": "node", ".ts": "bun", ".tsx": "bun", ".py": "python3", ".sh": "bash",
}

// IsCalledBy reports whether a command runs pm2 itself: directly, by a script of package.json, or by a shell script.
func IsCalledBy(dir string, command []string) bool {
	scripts := gjson.Get(configfile.Text(filepath.Join(dir, "package.json")), "scripts").Map()
	texts := []string{strings.Join(command, " ")}
	for _, word := range command {
		texts = append(texts, scripts[word].Str)
		if ext := path.Ext(word); ext == "" || ext == ".sh" {
			texts = append(texts, configfile.Text(filepath.Join(dir, word)))
		}
	}
	return slices.ContainsFunc(texts, callsPM2.MatchString)
}

// place says where pm2 has run an app. All its paths have forward slashes.
type place struct {
	// roots are the absolute paths that stand for the bot's folder.
	roots []string
	// cwd is the working folder, relative to the bot's.
	cwd string
	// has reports whether the bot's folder has a file. A saved entry needs no look, since its script is absolute.
	has func(name string) bool
}

func slashed(name string) string { return strings.ReplaceAll(name, `\`, "/") }

// placeOf takes an absolute working folder that is outside of root for the bot's folder on its server, or a link to it.
func placeOf(root, cwd, script string) *place {
	at := &place{roots: []string{path.Clean(slashed(root))}, cwd: path.Clean(slashed(cwd))}
	if !absolute.MatchString(at.cwd) {
		return at
	}
	cwd = at.cwd
	at.cwd = "."
	_, hasScript := at.relative(script)
	if inside, ok := at.relative(cwd); ok {
		at.cwd = inside
	} else if !hasScript {
		at.roots = append(at.roots, cwd)
	}
	return at
}

// relative returns the way from the working folder to an absolute path, if that is in the bot's folder.
func (at *place) relative(name string) (string, bool) {
	for _, root := range at.roots {
		if rest, ok := strings.CutPrefix(slashed(name)+"/", root+"/"); ok {
			way, err := filepath.Rel(filepath.FromSlash(at.cwd), filepath.FromSlash(path.Clean(rest)))
			return filepath.ToSlash(way), err == nil
		}
	}
	return name, false
}

// moved returns a text in which a path into the bot's folder has become relative, if the text is such a path.
func (at *place) moved(text string) string {
	way, ok := at.relative(text)
	if !ok {
		return text
	}
	if way != "." {
		way = "./" + way
	}
	if strings.HasSuffix(slashed(text), "/") {
		way += "/"
	}
	return way
}

func (at *place) command(s settings, a *App) (command []string, err error) {
	if at.cwd == ".." || strings.HasPrefix(at.cwd, "../") {
		return nil, errors.New("its cwd is outside of the bot's folder")
	}
	script := s["script"].Str
	args := words(s["args"])
	isShell := path.Base(script) == "bash" || path.Base(script) == "sh"
	switch {
	case script == "":
		return nil, errors.New("it has no script")
	case isShell && len(args) == 2 && args[0] == "-c":
		command, err = at.commandOfLine(args[1], a)
	case strings.Contains(script, " ") && !absolute.MatchString(slashed(script)): // pm2 ignores args then
		command, err = at.commandOfLine(script, a)
	default:
		command, err = at.commandOfScript(s, script, args)
	}
	if err == nil {
		err = checkNoSecret(command, a.Env)
	}
	if err != nil {
		return nil, err
	}
	if at.cwd == "." {
		return command, nil
	}
	return []string{"sh", "-c", "cd " + shellword.Quote(at.cwd) + " && exec " + shellword.Join(command)}, nil
}

func (at *place) commandOfScript(s settings, script string, args []string) ([]string, error) {
	for i, arg := range args {
		args[i] = at.moved(arg)
	}
	name, _ := at.relative(script)
	name = path.Clean(slashed(name))
	ext := path.Ext(name)
	isInstalled := absolute.MatchString(name) || installed.MatchString(name) && !isOwnProgram(name)
	isInPath := !strings.Contains(script, "/") && interpreters[ext] == "" && !at.has(path.Join(at.cwd, name))
	interpreter := cmp.Or(s["exec_interpreter"].Str, interpreters[ext], "node")
	switch {
	case absolute.MatchString(name) && interpreters[ext] != "":
		return nil, errors.New("its script is outside of the bot's folder")
	case isInPath, isInstalled && interpreters[ext] == "":
		program, err := at.program(script)
		return append([]string{program}, args...), err
	case interpreter == "none":
		return append([]string{"./" + name}, args...), nil
	}
	program, err := at.program(interpreter)
	options := words(s["node_args"])
	for i, option := range options {
		options[i] = at.moved(option)
	}
	return slices.Concat([]string{program}, options, []string{name}, args), err
}

// isOwnProgram reports whether a program in a folder such as bin is the bot's code, and not in a virtual environment.
func isOwnProgram(name string) bool {
	return !strings.Contains(path.Dir(name), "env") && !python.MatchString(path.Base(name))
}

// commandOfLine takes a line for a shell. One that needs no shell becomes its words, so that setup sees the program.
func (at *place) commandOfLine(line string, a *App) ([]string, error) {
	if !plainLine.MatchString(line) {
		if assignment.MatchString(line) {
			return nil, errors.New("its command line sets a variable, which may be a secret")
		}
		for _, root := range at.roots {
			line = strings.ReplaceAll(line, root, at.moved(root))
		}
		return []string{"bash", "-c", line}, nil
	}
	command := strings.Fields(line)
	for len(command) > 0 && assignment.MatchString(command[0]) {
		name, value, _ := strings.Cut(command[0], "=")
		a.Env[name] = value
		command = command[1:]
	}
	if len(command) == 0 {
		return nil, errors.New("it has no script")
	}
	program, err := at.program(command[0])
	for i, word := range command {
		command[i] = at.moved(word)
	}
	command[0] = program
	return command, err
}

// program returns the name by which a node finds a program. A release has its own virtual environment in its PATH.
func (at *place) program(given string) (string, error) {
	name := slashed(at.moved(given))
	isInstalled := installed.MatchString(name) && (absolute.MatchString(name) || !isOwnProgram(name))
	switch {
	case strings.Contains(name, "/") && !isInstalled && absolute.MatchString(name):
		return "", errors.New("its program is outside of the bot's folder")
	case strings.Contains(name, "/") && !isInstalled:
		return name, nil
	}
	name, _, _ = strings.Cut(path.Base(name), "@") // node@20 is a version of nvm
	name = strings.TrimSuffix(strings.TrimSuffix(name, ".exe"), ".cmd")
	if slices.Contains([]string{"python", "pythonw", "py"}, name) {
		return "python3", nil
	}
	return name, nil
}

// words reads a list of arguments, or splits a text as pm2 does.
func words(value gjson.Result) (list []string) {
	if value.IsArray() {
		for _, each := range value.Array() {
			list = append(list, each.String())
		}
		return list
	}
	for _, word := range argument.FindAllString(value.String(), -1) {
		if last := len(word) - 1; last > 0 && word[0] == word[last] && strings.ContainsAny(word[:1], `"'`) {
			word = word[1:last]
		}
		if strings.TrimSpace(word) != "" {
			list = append(list, word)
		}
	}
	return list
}

// checkNoSecret keeps the variables out of a command, which is shown in the plan and written to the project file.
func checkNoSecret(command []string, env map[string]string) error {
	line := strings.Join(command, " ")
	if slices.ContainsFunc(longWord.FindAllString(line, -1), configfile.IsToken) {
		return errors.New("its command has a Discord token, which belongs in a variable")
	}
	args := " " + strings.Join(command[1:], " ") + " "
	for _, name := range slices.Sorted(maps.Keys(env)) {
		value := env[name]
		// A short value counts only as a whole argument, since it may be a part of the script's name by chance.
		isArgument := strings.Contains(args, " "+value+" ") || strings.Contains(args, "="+value+" ")
		isInArgument := len(value) >= longValue && strings.Contains(args, value)
		if MayBeSecret(name, value) && (isArgument || isInArgument) {
			return fmt.Errorf("its command has the value of %s, which may be a secret", name)
		}
	}
	return nil
}

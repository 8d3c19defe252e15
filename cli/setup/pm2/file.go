package pm2

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidwall/gjson"
	"github.com/tidwall/pretty"

	"github.com/botnode/botnode/internal/input/configfile"
)

// The name of an ecosystem file is a stem and an ending. .cjs is first, since it is made when .js doesn't load.
var (
	fileStems   = []string{"ecosystem", "pm2", "process"}
	fileEndings = []string{
		".config.cjs", ".config.js", ".config.mjs", ".config.json", ".json",
		".config.yaml", ".config.yml", ".yaml", ".yml",
	}
)

// FindFile returns the name of a folder's ecosystem file, or "".
func FindFile(dir string) string {
	for _, stem := range fileStems {
		for _, ending := range fileEndings {
			if info, err := os.Stat(filepath.Join(dir, stem+ending)); err == nil && info.Mode().IsRegular() {
				return stem + ending
			}
		}
	}
	return ""
}

// Reader reads an ecosystem file.
type Reader struct {
	Dir, Name string
	// Limit is how long the file may run, if it is code. BeforeRun is called first.
	Limit     time.Duration
	BeforeRun func()
}

// contents is what evaluate.cjs reports of a file. A file that is only data has nothing but its config.
type contents struct {
	config gjson.Result
	// loaded has the variables that the file has added to its process, and shell those that the process had before.
	loaded, shell map[string]string
}

// Apps returns the file's apps, of which there is at least one.
func (r *Reader) Apps(ctx context.Context) (apps []*App, err error) {
	root, err := filepath.EvalSymlinks(r.Dir) // as __dirname has it
	if err != nil {
		return nil, err
	}
	c, err := r.read(ctx)
	if err != nil {
		return nil, err
	}
	list := c.config
	for _, key := range []string{"pm2", "apps"} {
		if value := c.config.Get(key); value.Type == gjson.JSON {
			list = value
		}
	}
	for _, each := range list.Array() {
		if s := settingsOf(each); s["script"].Str != "" {
			apps = append(apps, c.app(s, root))
		}
	}
	if len(apps) == 0 {
		return nil, errors.New("it has no app with a script")
	}
	return apps, nil
}

func (r *Reader) read(ctx context.Context) (*contents, error) {
	raw, err := os.ReadFile(filepath.Join(r.Dir, r.Name))
	if err != nil {
		return nil, err
	}
	// Decode would make two lines of each CRLF, which changes a text of several lines in YAML.
	text := []byte(configfile.Decode(bytes.NewReader(bytes.ReplaceAll(raw, []byte("\r\n"), []byte("\n")))))
	switch filepath.Ext(r.Name) {
	case ".yaml", ".yml":
		data, err := yamlToJSON(text)
		if err != nil {
			return nil, err
		}
		return &contents{config: gjson.ParseBytes(data)}, nil
	case ".json":
		// pm2 takes any expression of JavaScript for JSON. Most such files only have comments, and need no Node.js.
		if data := pretty.Spec(text); gjson.ValidBytes(data) {
			return &contents{config: gjson.ParseBytes(data)}, nil
		}
	}
	return r.evaluate(ctx)
}

// app takes an app as `pm2 start --env production` does.
func (c *contents) app(s settings, root string) *App {
	env, unset := c.variablesOf(s)
	var ofShell []string
	if _, hasWholeShell := env[markVariable]; hasWholeShell {
		ofShell = takeOut(env, func(name string) bool {
			value, isSet := c.shell[name]
			return isSet && value == env[name]
		})
	}
	machine := takeOut(env, ofMachine.MatchString)
	local := slices.Concat(slices.Collect(maps.Values(c.loaded)), slices.Collect(maps.Values(c.shell)))
	var loaded []string
	for name, value := range env {
		// An empty value counts too, since that is what process.env.NAME || "" gives for one that this computer lacks.
		isSame := c.loaded[name] == value || c.shell[name] == value
		if isSame || len(value) >= longValue && slices.Contains(local, value) {
			loaded = append(loaded, name)
		}
	}
	at := placeOf(root, s["cwd"].Str, s["script"].Str)
	at.has = func(name string) bool {
		_, err := os.Stat(filepath.Join(root, filepath.FromSlash(name)))
		return err == nil
	}
	a := newApp(s, at, env)
	a.Loaded = slices.Sorted(slices.Values(loaded))
	if a.Command != nil {
		if a.NoCommand = checkNoSecret(a.Command, c.secretsOfShell()); a.NoCommand != nil {
			a.Command = nil
		}
	}
	if s["env_production"].IsObject() {
		a.Remarks = append(a.Remarks, "env_production overrides env, as with `pm2 start --env production`")
	}
	if len(ofShell) > 0 {
		a.Remarks = append(a.Remarks, "it passes on all of process.env; the variables of this computer are left out")
	}
	a.remarkOn(machine, "left out, since each machine has its own: %s")
	a.remarkOn(unset, "left out, for lack of a value on this computer: %s; `botnode env set NAME` sets one")
	return a
}

// secretsOfShell returns those variables of this computer that a file may have put into its command.
func (c *contents) secretsOfShell() map[string]string {
	secrets := map[string]string{}
	maps.Copy(secrets, c.shell)
	takeOut(secrets, func(name string) bool {
		return len(secrets[name]) < longValue || ofMachine.MatchString(name) || ofLogin.MatchString(name)
	})
	return secrets
}

// variablesOf returns an app's variables, and the names of those that have no value. What the file has added to its own
// process, as dotenv does, reaches the app too.
func (c *contents) variablesOf(s settings) (env map[string]string, unset []string) {
	env = map[string]string{}
	maps.Copy(env, c.loaded)
	for i, layer := range []gjson.Result{c.config.Get("deploy.production.env"), s["env"], s["env_production"]} {
		texts, others := textsOf(layer)
		maps.Copy(env, texts)
		for _, name := range others {
			value := layer.Map()[name]
			if isEnv := i == 1; isEnv && value.Type == gjson.JSON { // only there pm2 makes a text of an object
				env[name] = string(pretty.Ugly([]byte(value.Raw)))
			} else {
				unset = append(unset, name)
			}
		}
	}
	if port := s["port"]; port.Exists() {
		env["PORT"] = cmp.Or(s["env_production"].Get("PORT").String(), port.String())
	}
	return env, slices.DeleteFunc(unset, func(name string) bool { return env[name] != "" })
}

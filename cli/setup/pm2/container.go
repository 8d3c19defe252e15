package pm2

import "maps"

// ofImage matches what Docker and the official images of the runtimes set.
var ofImage = oneOf(`HOSTNAME LANG GPG_KEY (NODE|YARN|PYTHON|DENO)_VERSION PYTHON_(SHA256|PIP_*|SETUPTOOLS_*|GET_PIP_*)
	BUN_INSTALL* BUN_RUNTIME_TRANSPILER_CACHE_PATH DENO_DIR DENO_INSTALL_ROOT PNPM_HOME`)

// OfContainer returns an app that has only the variables of a container, by the rules for those of pm2.
func OfContainer(name string, env map[string]string) *App {
	a := &App{Name: name, Env: maps.Clone(env)}
	image := takeOut(a.Env, func(name string) bool { return ofMachine.MatchString(name) || ofImage.MatchString(name) })
	a.remarkOn(image, "left out, as the image's and not the bot's: %s")
	a.findToken()
	a.leaveOutUnfit()
	return a
}

package setup

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/botnode/botnode/internal/input/envfile"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file finds what works only in Docker among a container's ports, variables and files of settings. It shows no
// value of a variable.

// absolutePath matches a value that is an absolute path, or has one as a word or in a URL.
var absolutePath = regexp.MustCompile(`^/[\w.]|[\s=,:]/[\w.-]+/|(file|unix):/+[\w.]|:////`)

// pathPattern matches a text that has a path of the container, or one below it.
func pathPattern(name string) *regexp.Regexp {
	return regexp.MustCompile(`(?m)(^|[\s=,:;"']|:/{2,3})` + regexp.QuoteMeta(name) + `($|[/\s,:;"'?])`)
}

// hostPattern matches a text that has a name where a host may stand. It matches no scheme of a URL, and no key of JSON.
func hostPattern(name string) *regexp.Regexp {
	host := regexp.QuoteMeta(name)
	return regexp.MustCompile(`(?im)(^|//|[@=,"']|: )` + host + `(\r?$|:\d|[/,;?]|["']($|[^:]))|=` + host + ` `)
}

// takeVariables makes the variables lead into the bot's folder, and drops those of --leave.
func (d *dockerProject) takeVariables() {
	innermostFirst := slices.Sorted(maps.Keys(d.places))
	slices.Reverse(innermostFirst)
	for _, name := range slices.Sorted(maps.Keys(d.app.Env)) {
		value := d.app.Env[name]
		if slices.Contains(d.choices.leave, name) {
			delete(d.app.Env, name)
			continue
		}
		for _, old := range innermostFirst {
			if _, isInside := below(value, old); isInside {
				d.app.Env[name] = strings.TrimSuffix("./"+d.places[old], "/") + value[len(old):]
				d.notes = append(d.notes, fmt.Sprintf("%s: the path in %s becomes a relative one", d.bot, name))
				break
			}
		}
	}
}

// checkSettings completes the project with the bot's .env, and with all of its files of settings.
func (d *dockerProject) checkSettings(envPath string, files fileset.Set) {
	if d.app == nil {
		return
	}
	inFile := envfile.Parse(textOf(files, envPath)).ByName()
	for _, name := range slices.Sorted(maps.Keys(d.app.Env)) {
		fault, cure := d.faultOf(d.app.Env[name])
		if fault == "" && absolutePath.MatchString(d.app.Env[name]) {
			fault = "seems to have a path of the container's image, which the servers lack"
			cure = "check that the value fits the servers"
		}
		d.askAboutVariable(name, fault, cure, name)
	}
	for _, name := range slices.Sorted(maps.Keys(inFile)) {
		if _, isOverridden := d.app.Env[name]; !isOverridden {
			fault, cure := d.faultOf(strings.Join(inFile[name].Readings, "\n"))
			d.askAboutVariable(name, fault, cure, "")
		}
	}
	for _, name := range files.Paths() {
		if fault, cure := d.faultOf(withoutComments(textOf(files, name))); fault != "" && name != envPath {
			step := "correct " + name + " in " + d.folder
			d.ask(question{
				what: name + " " + fault, cure: cure + "; after the old bot's stop, " + step,
				accept: name, afterStop: step,
			})
		}
	}
	if _, hasOwn := inFile["TZ"]; !hasOwn {
		d.takeZone()
	}
}

func (d *dockerProject) askAboutVariable(name, fault, cure, leave string) {
	if fault == "" {
		return
	}
	step := "`botnode env set " + name + "`"
	d.ask(question{
		what:   "the variable " + name + " " + fault,
		cure:   cure + ". Change it in the container, or with " + step + " once setup has installed the nodes",
		accept: name, leave: leave, afterStop: "if " + name + " needs another value, run " + step + " here",
	})
}

// faultOf says what a text has that works only in the container, or returns "". A path in a URL isn't changed, since
// libraries disagree on what a relative path in one is relative to.
func (d *dockerProject) faultOf(text string) (fault, cure string) {
	for _, host := range d.hosts {
		if hostPattern(host).MatchString(text) {
			return "names the host " + host + ", which the bot reaches only inside of Docker",
				"give that service an address that the servers reach, as by publishing its port"
		}
	}
	for _, old := range slices.Backward(slices.Sorted(maps.Keys(d.places))) {
		if pathPattern(old).MatchString(text) {
			return "has the container's path " + old, "that path becomes ./" + d.places[old]
		}
	}
	return "", ""
}

// zoneOf returns the time zone of a container that has no variable TZ, or "" if the zone has no known name.
func zoneOf(c *container, output string) string {
	if slices.ContainsFunc(c.Mounts, func(m dockerMount) bool { return slices.Contains(zoneFiles, m.Destination) }) {
		return cmp.Or(append(valuesOf(output, "zone"), "UTC")...)
	}
	localtime := cmp.Or(c.valuesIn(output, "localtime")...)
	if localtime == "" || localtime == "UTC0" || strings.HasSuffix(localtime, "/UTC") {
		return "UTC"
	}
	_, zone, _ := strings.Cut(localtime, "zoneinfo/")
	return zone
}

// takeZone keeps the bot from getting the time zone of whichever server runs it.
func (d *dockerProject) takeZone() {
	if _, isSet := d.app.Env["TZ"]; isSet || slices.Contains(d.choices.leave, "TZ") {
		return
	}
	if d.zone == "" {
		d.askAboutVariable("TZ", "isn't set, and the image has a time zone of its own, without a name",
			"set it to that zone, such as Europe/Paris", "TZ")
		return
	}
	d.app.Env["TZ"] = d.zone
	d.notes = append(d.notes, fmt.Sprintf("%s: the bot keeps its time zone, as TZ=%s", d.bot, d.zone))
}

// checkPorts asks about each port that Docker has kept private, or has published under another number. Outside of
// Docker, the bot's own address and number count.
func (d *dockerProject) checkPorts(c *container, listening []string) {
	if c.HostConfig.NetworkMode == "host" {
		return
	}
	ports := slices.Concat(slices.Collect(maps.Keys(c.Config.ExposedPorts)),
		slices.Collect(maps.Keys(c.HostConfig.PortBindings)), outwardPorts(listening))
	for _, port := range slices.Compact(slices.Sorted(slices.Values(ports))) {
		number, _, _ := strings.Cut(port, "/")
		var published []string
		var isSame bool
		for _, b := range c.HostConfig.PortBindings[port] {
			isPublic := b.HostIP == "" || b.HostIP == "0.0.0.0" || b.HostIP == "::"
			isSame = isSame || isPublic && b.HostPort == number
			published = append(published, cmp.Or(b.HostIP, "0.0.0.0")+":"+cmp.Or(b.HostPort, "*"))
		}
		if isSame {
			continue
		}
		so := "Docker doesn't publish the port " + port + " of " + d.bot
		if len(published) > 0 {
			so = fmt.Sprintf("Docker publishes the port %s of %s only at %s",
				port, d.bot, strings.Join(published, ", "))
		}
		d.ask(question{
			what: so + ". Outside of Docker, a bot that listens on 0.0.0.0 has " + number + " open to everybody",
			cure: "have the bot listen on 127.0.0.1, or close that port in the firewall of each server, " +
				"unless it may be public",
			accept: number,
		})
	}
}

// loopback matches 127.0.0.0/8 and ::1 in /proc/net/tcp and tcp6 of a little-endian machine.
var loopback = regexp.MustCompile(`^((0{16}FFFF0000)?\w{6}7F|0{24}01000000)$`)

// outwardPorts returns the ports among addresses of /proc/net/tcp that aren't on loopback, as Docker writes them.
func outwardPorts(addresses []string) (ports []string) {
	for _, address := range addresses {
		ip, hex, _ := strings.Cut(address, ":")
		if port, err := strconv.ParseUint(hex, 16, 16); err == nil && !loopback.MatchString(ip) {
			ports = append(ports, fmt.Sprintf("%d/tcp", port))
		}
	}
	return ports
}

package envfile

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// localAddress matches a value that has an address on loopback, or a unix socket.
var localAddress = regexp.MustCompile(`(?i)` + strings.Join([]string{
	`(^|//|[\s@=,;("'])(localhost|127(\.\d+){3}|\[::1\]|::1)($|[^\w.-])`,
	`://([^/]*@)?:\d+($|/)`, // a port without a host
	`(^|\+)unix:`,
	`(/|%2F)[\w.-]+\.sock($|[^\w.-])`,
	`(^|=)(/var)?/run/(postgresql|mysqld|redis)`,
	`^postgres[\w+]*://([^/]*@)?/`, // without a host, PostgreSQL's clients use its socket
}, "|"))

// LocalNames returns the names that have a local address. The variables override the file, as they do in the bot.
func LocalNames(file File, variables map[string]string) []string {
	isLocal := map[string]bool{}
	entries := file.ByName()
	for _, name := range file.Names() {
		isLocal[name] = slices.ContainsFunc(entries[name].Readings, localAddress.MatchString)
	}
	for name, value := range variables {
		isLocal[name] = localAddress.MatchString(value)
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(isLocal)), func(name string) bool { return !isLocal[name] })
}

// Package instance names the service, the user, the folders and the ports of one bot's node on a host. Each bot that
// `botnode setup` puts on a host has an instance of its own there, and shares none of these with another bot.
package instance

import (
	"fmt"
	"iter"
	"strconv"
)

// Max is the highest number of an instance. With a higher one, its cluster port would be another's admin port.
const Max = 99

// Instance is one of a host's instances. The zero value is the first, which has the names of an installation by hand.
type Instance struct{ index int }

// Parse reads the number of an instance.
func Parse(text string) (Instance, error) {
	number, err := strconv.Atoi(text)
	if err != nil || number < 1 || number > Max {
		return Instance{}, fmt.Errorf("invalid instance %q: expected a number from 1 to %d", text, Max)
	}
	return Instance{index: number - 1}, nil
}

// All yields the instances that a host can have, the lowest first.
func All() iter.Seq[Instance] {
	return func(yield func(Instance) bool) {
		for index := range Max {
			if !yield(Instance{index: index}) {
				return
			}
		}
	}
}

// IsFirst reports whether the instance has the number 1.
func (i Instance) IsFirst() bool { return i.index == 0 }

// String returns the text that Parse reads.
func (i Instance) String() string { return strconv.Itoa(i.index + 1) }

// MarshalText implements encoding.TextMarshaler.
func (i Instance) MarshalText() ([]byte, error) { return []byte(i.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (i *Instance) UnmarshalText(text []byte) (err error) {
	*i, err = Parse(string(text))
	return err
}

func (i Instance) suffix() string {
	if i.IsFirst() {
		return ""
	}
	return "-" + i.String()
}

// Name is the name of the service, and of its user and group.
func (i Instance) Name() string { return "botnode" + i.suffix() }

// IsName reports whether a text is the Name of an instance.
func IsName(text string) bool {
	for i := range All() {
		if i.Name() == text {
			return true
		}
	}
	return false
}

// SettingsDir has the node's variables, its admin token, and what setup has installed.
func (i Instance) SettingsDir() string { return "/etc/" + i.Name() }

// DataDir is the node's data directory.
func (i Instance) DataDir() string { return "/var/lib/" + i.Name() }

// BackupDir has the node's hourly backups.
func (i Instance) BackupDir() string { return "/var/backups/" + i.Name() }

// BotDir is the node's working directory, with the bot's releases and files.
func (i Instance) BotDir() string { return "/opt/bot" + i.suffix() }

// Binary is the node's program. Each instance has its own, so that each bot is upgraded by itself.
func (i Instance) Binary() string {
	if i.IsFirst() {
		return "/usr/local/bin/botnode"
	}
	return "/usr/local/lib/" + i.Name() + "/botnode"
}

// BuildsDir has the binaries of a bot in Go, which take the place of Binary.
func (i Instance) BuildsDir() string { return "/usr/local/lib/" + i.Name() + "/builds" }

// ClusterPort is where the bot's other nodes reach this one.
func (i Instance) ClusterPort() string { return strconv.Itoa(7101 + i.index) }

// AdminPort is the port of the node's admin API.
func (i Instance) AdminPort() string { return strconv.Itoa(7201 + i.index) }

// AdminAddr is where the node serves its admin API, as the node's own machine sees it.
func (i Instance) AdminAddr() string { return "127.0.0.1:" + i.AdminPort() }

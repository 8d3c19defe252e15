package worker

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/botnode/botnode/worker/link"
)

// A part of a worker runs only some of the program's shards. This file makes the command that starts a part's copy: the
// worker's own command with a range of shards, or the command that a manager has asked for.

// The variables from which discord.js takes its shards.
const (
	envShards     = "SHARDS"
	envShardCount = "SHARD_COUNT"
)

// ownShards returns the shards that the environment gives the program, if those aren't all shards. SHARDS is a number
// or a list, with or without brackets.
func (e *Environment) ownShards() (shards []int, total int) {
	total, err := strconv.Atoi(e.Lookup(envShardCount))
	list := "[" + strings.Trim(e.Lookup(envShards), "[] ") + "]"
	if err != nil || json.Unmarshal([]byte(list), &shards) != nil {
		return nil, 0
	}
	slices.Sort(shards)
	shards = slices.Compact(shards)
	isOutside := func(id int) bool { return id < 0 || id >= total }
	if len(shards) == 0 || len(shards) >= total || slices.ContainsFunc(shards, isOutside) {
		return nil, 0
	}
	return shards, total
}

// copyCommand returns the command that starts a copy in a place.
func (s *Supervisor) copyCommand(at *Place, url, key string) (*exec.Cmd, error) {
	switch {
	case at.Part != nil && at.Part.Launch != "":
		return s.childCommand(at, url, key)
	case at.Part != nil && at.Part.Count > 0:
		return s.rangeCommand(at, url, key), nil
	}
	cmd := s.command(s.o.commandIn(at), at, url, key)
	if at.Spreads {
		cmd.Env = append(cmd.Env, link.EnvDir+"="+at.folder(), link.EnvGiven+"="+hashesOf(cmd.Env))
	}
	return cmd, nil
}

// folder returns the place's working directory, even if that is the supervisor's own.
func (at *Place) folder() string {
	if at.Dir != "" {
		return at.Dir
	}
	return WorkingDir()
}

// hashesOf returns the value of link.EnvGiven.
func hashesOf(variables []string) string {
	hashes := make([]string, len(variables))
	for i, pair := range variables {
		sum := sha256.Sum256([]byte(pair))
		hashes[i] = hex.EncodeToString(sum[:4])
	}
	return strings.Join(hashes, ",")
}

// rangeCommand fills the placeholders in the worker's command and variables. A variable whose value has white space is
// left alone, since it is more likely a text for users with placeholders of its own.
func (s *Supervisor) rangeCommand(at *Place, url, key string) *exec.Cmd {
	part := at.Part
	ids := make([]string, len(part.Shards))
	for i, id := range part.Shards {
		ids[i] = strconv.Itoa(id)
	}
	shards := strings.Join(ids, ",")
	total := strconv.Itoa(part.Total)
	placeholders := strings.NewReplacer("{part}", strconv.Itoa(part.Number), "{parts}", strconv.Itoa(part.Count),
		"{first}", ids[0], "{last}", ids[len(ids)-1], "{shards}", shards, "{total}", total)

	cmd := s.command(replaceIn(s.o.commandIn(at), placeholders), at, url, key)
	own := []string{envShards + "=[" + shards + "]", envShardCount + "=" + total}
	for _, pair := range cmd.Env {
		if filled := placeholders.Replace(pair); filled != pair && !strings.ContainsFunc(pair, unicode.IsSpace) {
			own = append(own, filled)
		}
	}
	cmd.Env = append(cmd.Env, own...) // the last value of a variable counts
	return cmd
}

// childCommand returns the command that a manager has asked for.
func (s *Supervisor) childCommand(at *Place, url, key string) (*exec.Cmd, error) {
	var launch link.Launch
	if err := json.Unmarshal([]byte(at.Part.Launch), &launch); err != nil {
		return nil, fmt.Errorf("can't read how the manager starts its children: %w", err)
	}
	if len(launch.Command) == 0 {
		return nil, errors.New("the manager has named no command for its children")
	}
	placeholders := strings.NewReplacer(link.LaunchDir, at.folder(), link.LaunchKey, key)
	child := *at
	child.Variables = slices.Concat(at.Variables, replaceIn(launch.Env, placeholders))
	cmd := s.command(replaceIn(launch.Command, placeholders), &child, url, key)
	cmd.Dir = placeholders.Replace(launch.Dir)
	cmd.Env = append(cmd.Env, "PWD="+cmd.Dir, link.EnvChild+"=1")
	return cmd, nil
}

func replaceIn(texts []string, placeholders *strings.Replacer) []string {
	replaced := make([]string, len(texts))
	for i, text := range texts {
		replaced[i] = placeholders.Replace(text)
	}
	return replaced
}

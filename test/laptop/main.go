//go:build linux

// Command laptop runs a lab of package sshlab until it is interrupted, to try `botnode setup` and the commands after it
// by hand. Run it as root, from the repository's root:
//
//	go run ./test/laptop
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/input/userinput"
	"github.com/botnode/botnode/internal/testkit/sshlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// controlAddr is where the laptop's script `server` reaches this program.
const controlAddr = "127.0.0.1:7399"

const instructions = `The lab is up until this program is interrupted.

  %[1]s                 a shell on the laptop, which has botnode and sees this machine's files
  %[1]s -c 'COMMAND'    one command there, in your working directory

The servers are %[2]s. Log in to them as root, as admin (with sudo) or as guest (without). On the laptop:

  botnode setup root@a root@b root@c --node-env BOTNODE_DISCORD_API=%[3]s -- node bot.js
  curl -d '{"content":"!ping","wait_ms":5000}' %[4]s/_sim/say    # a user writes in the simulated Discord
  server kill|poweroff|boot|wipe a

A simulated Discord has one bot. So give a second bot %[5]s in both lines, and a token that differs from
the first one's before the first dot.

Discord accepts any token. No package registry can be reached: the servers have Debian's Python packages, and the node
modules of -node-modules. So for a bot with dependencies, add --install true to the setup.

With -pm2 the servers have pm2. A bot that runs without botnode reaches the first Discord with a file of
test/setup/testdata/simulated: sitecustomize.py in its PYTHONPATH, or discord.js in /home/node_modules. The laptop sees
the servers' processes, so setup reports a bot that runs on a server for "this computer" too.
`

func main() {
	var o sshlab.Options
	flag.IntVar(&o.Servers, "servers", 4, "the `number` of servers")
	flag.StringVar(&o.NodeModules, "node-modules", "", "absolute `path` of a node_modules folder for the servers")
	flag.StringVar(&o.PM2, "pm2", "", "absolute `path` of test/setup/pm2/node_modules, to give the servers pm2")
	flag.BoolVar(&o.Systemd, "systemd", false, "boot the servers with the real systemd, and not with a stand-in")
	flag.Func("memory", "cap each server's memory at a `size`, such as 1GB", sizeInto(&o.MemoryBytes))
	flag.Func("disk", "give each server a disk of a `size`, such as 3GB", sizeInto(&o.DiskBytes))
	flag.Parse()
	if err := run(o); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func sizeInto(bytes *int64) func(string) error {
	return func(text string) (err error) {
		*bytes, err = userinput.Size(text, 1)
		return err
	}
}

func run(o sshlab.Options) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "lab")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	lab, err := sshlab.Open(ctx, dir, o)
	if err != nil {
		return err
	}
	defer lab.Close()
	shell := filepath.Join(dir, "shell")
	if err := install(ctx, lab, shell); err != nil {
		return err
	}
	first, err := startDiscord(lab, 7400)
	if err != nil {
		return err
	}
	defer first.Close()
	second, err := startDiscord(lab, 7401)
	if err != nil {
		return err
	}
	defer second.Close()
	last := lab.Servers[len(lab.Servers)-1].Name
	_, _ = fmt.Fprintf(os.Stdout, instructions, shell, "a to "+last, first.APIURL(), first.URL(), second.URL())
	return serveControl(ctx, lab)
}

func startDiscord(lab *sshlab.Lab, port uint16) (*sim.Server, error) {
	ln, err := lab.Laptop.Listen("tcp", netip.AddrPortFrom(lab.Laptop.Addr, port).String())
	if err != nil {
		return nil, err
	}
	discord := sim.New(sim.Options{Listener: ln})
	return discord, discord.Start()
}

// install gives the laptop its programs, and writes the script that opens a shell there.
func install(ctx context.Context, lab *sshlab.Lab, shell string) error {
	bin := filepath.Join(lab.Home, "bin")
	if _, err := sshlab.BuildBotnode(ctx, ".", bin); err != nil {
		return err
	}
	bash := lab.Laptop.Command(testproc.Options{Path: "sh", Args: []string{"-c", `cd "$0" && exec bash "$@"`}})
	words := slices.Concat([]string{"env"}, bash.Env, []string{bash.Path}, bash.Args)
	return errors.Join(
		writeScript(shell, "exec '"+strings.Join(words, "' '")+`' "$PWD" "$@"`),
		writeScript(filepath.Join(bin, "server"), `exec curl -sS --fail-with-body -X POST "`+controlAddr+`/$1/$2"`),
	)
}

func writeScript(path, line string) error {
	return os.WriteFile(path, []byte("#!/bin/sh\n"+line+"\n"), 0o700) //nolint:gosec // it has to be executable
}

// serveControl carries out the requests of the script `server` until ctx ends.
func serveControl(ctx context.Context, lab *sshlab.Lab) error {
	ln, err := lab.Laptop.Listen("tcp", controlAddr)
	if err != nil {
		return err
	}
	var oneAtATime sync.Mutex
	mux := http.NewServeMux()
	for _, m := range lab.Servers {
		mux.HandleFunc("POST /{verb}/"+m.Name, func(w http.ResponseWriter, r *http.Request) {
			oneAtATime.Lock()
			defer oneAtATime.Unlock()
			if err := control(m, r.PathValue("verb")); err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
			}
		})
	}
	server := &http.Server{Handler: mux, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(ln) }()
	<-ctx.Done()
	return server.Shutdown(context.WithoutCancel(ctx))
}

func control(m *sshlab.Machine, verb string) error {
	switch verb {
	case "kill":
		m.Kill()
	case "poweroff":
		m.PowerOff()
	case "boot":
		m.Kill()
		return m.Boot()
	case "wipe":
		return m.Wipe()
	default:
		return errors.New("usage: server kill|poweroff|boot|wipe NAME")
	}
	return nil
}

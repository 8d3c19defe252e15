// Command discordsim is a simulated Discord as a process. It prints the URL of
// its API as its first line, and is driven through the control API under /_sim/.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord/sim"
)

func main() { os.Exit(run(os.Args[1:])) }

// run is main with an exit code: 0 done, 1 failed, 2 usage.
func run(args []string) int {
	o, err := options(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return 0
	case err != nil:
		fmt.Fprintln(os.Stderr, "discordsim:", err)
		return 2
	}
	log := zap.NewNop()
	if o.jsonLog {
		if log, err = zap.NewProduction(); err != nil {
			fmt.Fprintln(os.Stderr, "discordsim:", err)
			return 1
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	srv, err := start(o)
	if err != nil {
		fmt.Fprintln(os.Stderr, "discordsim:", err)
		return 1
	}
	defer srv.Close()
	fmt.Println(srv.APIURL())
	fmt.Fprint(os.Stderr, driving(srv.URL(), o.certFile)) // not on standard output, whose first line programs read
	log.Info("serving", zap.String("api", srv.APIURL()), zap.String("gateway", srv.GatewayURL()),
		zap.Int("guilds", len(srv.GuildIDs())))
	<-ctx.Done()
	s := srv.Ledger().Summary()
	log.Info("stopping", zap.Int("events", s.Events), zap.Int("identifies", s.Identifies),
		zap.Int("resumes", s.Resumes),
		zap.Int("posted", s.Posted))
	return 0
}

// start starts the simulator, and writes its certificate if it has one.
func start(o settings) (*sim.Server, error) {
	if o.certFile == "" {
		srv := sim.New(o.Options)
		return srv, srv.Start()
	}
	host, _, err := net.SplitHostPort(o.Addr)
	if err != nil {
		return nil, fmt.Errorf("-addr: %w", err)
	}
	var certificate []byte
	if o.TLS, certificate, err = sim.SelfSigned(cmp.Or(host, "::")); err != nil {
		return nil, err
	}
	srv := sim.New(o.Options)
	// The server starts before the certificate is written. If the address is taken, the file may belong to the
	// simulator that listens there, and must not be overwritten.
	if err := srv.Start(); err != nil {
		return nil, err
	}
	if err := os.WriteFile(o.certFile, certificate, 0o644); err != nil { //nolint:gosec // a certificate is public
		srv.Close()
		return nil, fmt.Errorf("-tls: %w", err)
	}
	return srv, nil
}

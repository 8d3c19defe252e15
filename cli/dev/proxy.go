package dev

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/proxy/clients"
)

// clientKey returns the key for the proxy's clients. It has the form of a real key but never
// changes, so anyone who reaches the proxy can use it. It only gives access to a simulated Discord.
func clientKey() string {
	return base64.RawURLEncoding.EncodeToString([]byte(sim.BotID.String())) + ".client.dev"
}

// putClientKey lets the proxy's clients in, if there is a proxy.
func (s *session) putClientKey(ctx context.Context) error {
	if s.o.Proxy == "" {
		return nil
	}
	n := s.lab.Node(nodeID)
	res, err := n.Apply(ctx, func(*fsm.State) fsm.Command {
		return &fsm.PutClientKey{Bot: input.DefaultBot, Key: fsm.ClientKey{
			Name: "dev", Hash: clients.HashKey(clientKey()), Rights: fsm.RightEvents | fsm.RightREST, At: 1,
		}}
	})
	if err == nil && res.Code != fsm.OK {
		err = errors.New(res.Msg)
	}
	if err != nil {
		return fmt.Errorf("creating a client key: %w", err)
	}
	return nil
}

// listen binds an address, which has to be a loopback one.
func listen(addr string) (*port, error) {
	ln, err := admin.Listen("--proxy", addr, false)
	if errors.Is(err, errs.ErrInsecureBind) {
		return nil, errs.WithHint(fmt.Errorf("%w: --proxy %s", proxy.ErrInsecureBind, addr),
			"use a 127.0.0.1 address, because the dev proxy's key is fixed and publicly known")
	}
	if err != nil {
		return nil, err
	}
	return &port{ln.(*net.TCPListener)}, nil
}

// printProxyInfo prints how a bot in another language reaches the proxy.
func (s *session) printProxyInfo() {
	addr := s.lab.Process(nodeID).ProxyAddr()
	s.printf("PROXY=http://%s   REST under /api/v10, gateway ws://%s\nKEY=%s   use it as the bot's token\n",
		addr, addr, clientKey())
}

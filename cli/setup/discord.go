package setup

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"sync"

	"golang.org/x/net/http/httpproxy"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/hosts/ssh"
)

// This file finds the hosts that can't reach Discord, before a step waits for them in vain.

// wayToDiscord returns the host and the port to which a node connects for Discord's API: Discord's own, or a proxy's.
// The host is "" if the settings are wrong, which the node says better.
func (f *facts) wayToDiscord() (host, port string) {
	settings := f.settings()
	api := cmp.Or(settings["BOTNODE_DISCORD_API"], rest.DefaultBaseURL)
	if f.cluster != nil { // the variable only seeds a new cluster
		api = cmp.Or(f.cluster.config.API, api)
	}
	to, err := url.Parse(api)
	if err != nil {
		return "", ""
	}
	proxies := httpproxy.Config{
		HTTPProxy:  cmp.Or(settings["HTTP_PROXY"], settings["http_proxy"]),
		HTTPSProxy: cmp.Or(settings["HTTPS_PROXY"], settings["https_proxy"]),
		NoProxy:    cmp.Or(settings["NO_PROXY"], settings["no_proxy"]),
	}
	proxy, err := proxies.ProxyFunc()(to)
	if err != nil {
		return "", ""
	}
	to = cmp.Or(proxy, to)
	usualPorts := map[string]string{"http": "80", "https": "443"}
	return to.Hostname(), cmp.Or(to.Port(), usualPorts[to.Scheme], "1080")
}

// probeDiscord tries that way from the wanted hosts. The status tells of the members of a bot that has served.
func (f *facts) probeDiscord(ctx context.Context) {
	if f.cluster == nil && len(f.members()) > 0 { // they are started first, and only they know the address
		return
	}
	host, port := f.wayToDiscord()
	var probes sync.WaitGroup
	for _, m := range f.wanted() {
		isKnown := f.hasServed() && m.cluster() != ""
		if host == "" || isKnown || m.err != nil || len(m.lacksOf("bash", "timeout")) > 0 {
			continue
		}
		probes.Go(func() {
			probe := ssh.Script{Text: script("discord"), Args: []string{host, port}}
			out, _ := output(ctx, m.host, probe) // a later step reports a lost host
			m.noDiscord = cmp.Or(valuesOf(out, "unreached")...)
		})
	}
	probes.Wait()
}

// checkDiscord refuses a host that couldn't run the bot for want of Discord.
func (p *planner) checkDiscord() {
	for _, m := range p.wanted() {
		if m.noDiscord != "" {
			p.refuse("check that machine's DNS and firewall. Discord has no IPv6, so give the machine "+
				"an IPv4 address, or a NAT64, or add --node-env HTTPS_PROXY=URL",
				"%s can't reach Discord by way of %s: %s", m.host, net.JoinHostPort(p.wayToDiscord()), m.noDiscord)
		}
	}
}

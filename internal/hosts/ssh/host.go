package ssh

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// maxHost bounds the text of a host, in bytes.
const maxHost = 320

// plainName matches the name of a user or of a machine. ssh pastes both names into the shell commands of the user's
// ProxyCommand and Match exec, so a name has no character that a shell reads, and doesn't look like an option.
var plainName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

// Host is a machine that ssh logs in to. The user's ssh configuration fills in what is left empty.
type Host struct {
	User string
	Name string // a DNS name, an IP address, or an alias of the user's ssh configuration
	Port int
}

// ParseHost reads [USER@]HOST[:PORT]. An IPv6 address needs brackets only if a port follows it.
func ParseHost(text string) (Host, error) {
	if len(text) > maxHost {
		return Host{}, fmt.Errorf("invalid host: it is longer than %d bytes", maxHost)
	}
	h, err := parseHost(text)
	if err != nil {
		return Host{}, fmt.Errorf("invalid host %q: %w", text, err)
	}
	return h, nil
}

// ParseHosts reads a list of hosts, in which no host may be twice.
func ParseHosts(texts []string) ([]Host, error) {
	var hosts []Host
	seen := make(map[Host]bool)
	for _, text := range texts {
		h, err := ParseHost(text)
		if err != nil {
			return nil, err
		}
		if seen[h] {
			return nil, fmt.Errorf("the host %s is listed twice", h)
		}
		seen[h] = true
		hosts = append(hosts, h)
	}
	return hosts, nil
}

func parseHost(text string) (Host, error) {
	h := Host{Name: text}
	if user, name, ok := strings.Cut(text, "@"); ok {
		if user == "" {
			return h, errors.New("the user's name before the @ is missing")
		}
		h.User = user
		h.Name = name
	}
	if name, port, err := net.SplitHostPort(h.Name); err == nil {
		number, err := strconv.ParseUint(port, 10, 16)
		if err != nil || number == 0 {
			return h, errors.New("expected [USER@]HOST[:PORT], with a port from 1 to 65535")
		}
		h.Name = name
		h.Port = int(number)
	} else if inner, ok := strings.CutPrefix(h.Name, "["); ok && strings.HasSuffix(inner, "]") {
		h.Name = strings.TrimSuffix(inner, "]")
	}
	return h, h.check()
}

// check returns an error unless both names are safe to hand to ssh.
func (h Host) check() error {
	addr, err := netip.ParseAddr(h.Name)
	isAddress := err == nil && addr.Zone() == ""
	nameIsSafe := isAddress || plainName.MatchString(h.Name)
	userIsSafe := h.User == "" || plainName.MatchString(h.User)
	if nameIsSafe && userIsSafe {
		return nil
	}
	return errors.New("expected [USER@]HOST[:PORT], in which a name has only letters, digits and _ . - " +
		"and doesn't begin with - or a dot; for any other name, use an alias from ~/.ssh/config")
}

// String returns the text that ParseHost reads.
func (h Host) String() string {
	text := h.Name
	if h.Port != 0 {
		text = net.JoinHostPort(h.Name, strconv.Itoa(h.Port))
	}
	if h.User != "" {
		text = h.User + "@" + text
	}
	return text
}

// IsLocalhost reports whether the host is this computer's own ssh server. Another port of localhost may lead to a
// virtual machine.
func (h Host) IsLocalhost() bool {
	addr, err := netip.ParseAddr(h.Name)
	isLoopback := strings.EqualFold(h.Name, "localhost") || (err == nil && addr.IsLoopback())
	return isLoopback && (h.Port == 0 || h.Port == 22)
}

// Texts returns the hosts as ParseHosts reads them.
func Texts(hosts []Host) []string {
	texts := make([]string, 0, len(hosts))
	for _, h := range hosts {
		texts = append(texts, h.String())
	}
	return texts
}

// arguments names the host on ssh's command line. No option may follow them.
func (h Host) arguments() []string {
	var args []string
	if h.User != "" {
		args = append(args, "-l", h.User)
	}
	if h.Port != 0 {
		args = append(args, "-p", strconv.Itoa(h.Port))
	}
	return append(args, "--", h.Name)
}

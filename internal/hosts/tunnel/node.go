package tunnel

import (
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/hosts/instance"
	"github.com/botnode/botnode/internal/hosts/ssh"
)

// Node is the node of one bot on a host.
type Node struct {
	Host     ssh.Host
	Instance instance.Instance
}

// ParseNodes reads texts of the form [USER@]HOST[:PORT][/INSTANCE]. otherwise gives the instance where a text has none.
func ParseNodes(texts []string, otherwise func(ssh.Host) instance.Instance) (nodes []Node, err error) {
	for _, text := range texts {
		var n Node
		host, number, hasNumber := strings.Cut(text, "/")
		if n.Host, err = ssh.ParseHost(host); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(nodes, func(other Node) bool { return other.Host == n.Host }) {
			return nil, fmt.Errorf("the host %s is listed twice", n.Host)
		}
		if !hasNumber {
			n.Instance = otherwise(n.Host)
		} else if n.Instance, err = instance.Parse(number); err != nil {
			return nil, err
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// String returns the text that ParseNodes reads. It leaves out the number of the first instance.
func (n Node) String() string {
	if n.Instance.IsFirst() {
		return n.Host.String()
	}
	return n.Host.String() + "/" + n.Instance.String()
}

// Scheme begins an address that lists nodes.
const Scheme = "ssh://"

// AddressOf returns some nodes as --http takes them.
func AddressOf(nodes ...Node) string {
	texts := make([]string, 0, len(nodes))
	for _, n := range nodes {
		texts = append(texts, n.String())
	}
	return Scheme + strings.Join(texts, ",")
}

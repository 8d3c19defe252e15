package cli

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/hosts/tunnel"
	"github.com/botnode/botnode/internal/operator/errs"
)

// The annotations of commands that findTarget treats in a special way.
const (
	// actsOnItsNode marks a command that changes the very node which it calls, so that any node won't do.
	actsOnItsNode = "acts-on-its-node"
	// takesBotFolder marks a command whose argument is a bot's folder. That folder's project counts.
	takesBotFolder = "takes-bot-folder"
)

// target is where a command sends its requests, and with which tokens. It has either url or hosts.
type target struct {
	url         string
	hosts       []tunnel.Node // any of them will do
	token       string
	deployToken string // if set, it replaces token for the routes that need the deploy right
	botFolder   string // the folder of the project file that the tokens were found by; may be ""
	inGo        bool   // that project is a bot of the Go framework
}

// String returns the target as --http takes it.
func (t target) String() string {
	if len(t.hosts) == 0 {
		return t.url
	}
	return tunnel.AddressOf(t.hosts...)
}

// eachNode returns a target for each single node, by the name of its host, or without ssh by the node's id.
func (t target) eachNode(st *api.Status) map[string]target {
	nodes := make(map[string]target)
	for _, h := range t.hosts {
		nodes[h.Host.String()] = target{hosts: []tunnel.Node{h}, token: t.token}
	}
	if len(t.hosts) > 0 {
		return nodes
	}
	for _, n := range st.Nodes {
		if n.ID == st.ID {
			nodes[n.ID] = t
		} else if n.Alive && n.HTTPAddr != "" {
			nodes[n.ID] = target{url: withSameScheme(t.url, n.HTTPAddr), token: t.token}
		}
	}
	return nodes
}

// findTarget decides where a command sends its requests.
func (a *caller) findTarget(cmd *cobra.Command, args []string) (target, error) {
	a.noteMistyped()
	dir := "."
	if _, isFolder := cmd.Annotations[takesBotFolder]; isFolder && len(args) > 0 {
		dir = args[0]
	}
	token, err := a.env.adminToken()
	if err != nil {
		return target{}, err
	}
	to := target{url: text(a.flags(), "http"), token: token}
	if list, isSSH := strings.CutPrefix(to.url, tunnel.Scheme); isSSH {
		to, err = a.namedHosts(list, token, dir)
	} else if token == "" && !a.flags().Changed("http") {
		// A project file may be a stranger's, so it doesn't decide where a token from the environment goes.
		to, err = a.projectHosts(dir, to)
	}
	_, oneNode := cmd.Annotations[actsOnItsNode]
	namesOneHost := len(to.hosts) == 1 && a.flags().Changed("http")
	if oneNode && len(to.hosts) > 0 && !namesOneHost {
		return target{}, errs.WithHint(usagef("%s acts on one node, which you have to choose", cmd.CommandPath()),
			"name its host, as in --http "+tunnel.AddressOf(to.hosts[0]))
	}
	return to, err
}

// namedHosts returns the target for the hosts that --http lists. If token is "", the target gets the tokens of the
// project that dir is in, provided that they were made for all of these hosts.
func (a *caller) namedHosts(list, token, dir string) (target, error) {
	texts := strings.Split(list, ",")
	for i, text := range texts {
		texts[i] = strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(text), tunnel.Scheme), "/")
	}
	secrets := &project.Secrets{}
	file := &project.File{}
	if token == "" {
		found, itsSecrets, err := a.findProject(dir)
		if err == nil {
			file = found
			secrets = itsSecrets
		} else if !errors.Is(err, project.ErrNoFile) {
			return target{}, err
		}
	}
	hosts, err := tunnel.ParseNodes(texts, secrets.InstanceAt)
	if err != nil {
		return target{}, usagef("--http: %w", err)
	}
	isStranger := func(n tunnel.Node) bool {
		return !secrets.MadeFor(n.Host) || secrets.InstanceAt(n.Host) != n.Instance
	}
	if slices.ContainsFunc(hosts, isStranger) {
		return target{hosts: hosts, token: token}, nil
	}
	to := projectTarget(file, secrets)
	to.hosts = hosts
	a.nameBot(secrets)
	return to, nil
}

// projectTarget returns a target with a project's tokens, and no hosts yet.
func projectTarget(file *project.File, secrets *project.Secrets) target {
	return target{token: secrets.AdminToken, deployToken: secrets.DeployToken, botFolder: file.Dir, inGo: file.InGo}
}

// nameBot says which bot a command acts on, if this computer has set up more than one.
func (a *caller) nameBot(secrets *project.Secrets) {
	if len(secrets.SetUp()) > 1 {
		a.warnf("bot: %s\n", visible(secrets.Describe()))
	}
}

// withOwnBots gives the error of a command outside of any project a hint that lists the user's bots.
func (a *caller) withOwnBots(err error) error {
	if !errors.Is(err, errs.ErrUnreachable) || len(a.target.hosts) > 0 || a.flags().Changed("http") {
		return err
	}
	none, noneErr := project.New(".").Secrets(a.env) // a new project's secrets know where the others are
	if noneErr != nil {
		return err
	}
	var bots []string
	for _, each := range none.SetUp() {
		bots = append(bots, each.Describe())
	}
	if len(bots) == 0 {
		return err
	}
	return errs.WithHint(err, "run this in the folder of one of your bots: "+strings.Join(bots, "; "))
}

// projectHosts returns the target of the project that dir is in, or otherwise if there is no project. It leaves out
// the hosts for which the project's tokens weren't made, so ssh never even logs in to them.
func (a *caller) projectHosts(dir string, otherwise target) (target, error) {
	file, secrets, err := a.findProject(dir)
	if errors.Is(err, project.ErrNoFile) {
		return otherwise, nil
	}
	if err != nil {
		return target{}, err
	}
	if len(secrets.Hosts) == 0 {
		return target{}, errs.WithHint(usagef("%s names a cluster for which this computer has no tokens", file.Path()),
			"if the cluster is yours, run `botnode setup` with the names of its hosts; for another node, pass --http")
	}
	if secrets.Export != "" {
		a.warnf("the bot's nodes are off for an uninstall that was interrupted; `botnode setup --uninstall` goes on\n")
	}
	to := projectTarget(file, secrets)
	a.nameBot(secrets)
	var strangers []ssh.Host
	for _, h := range file.Hosts {
		if secrets.MadeFor(h) {
			to.hosts = append(to.hosts, tunnel.Node{Host: h, Instance: secrets.InstanceAt(h)})
		} else {
			strangers = append(strangers, h)
		}
	}
	if len(strangers) == 0 {
		return to, nil
	}
	problem := fmt.Sprintf("%s lists %s, for which your tokens weren't made",
		file.Path(), strings.Join(ssh.Texts(strangers), ", "))
	const cure = "if the hosts are yours, name them all in `botnode setup HOST...`"
	if len(to.hosts) == 0 {
		return target{}, errs.WithHint(usagef("%s", problem), cure)
	}
	a.warnf("%s; only the other hosts are used; %s\n", visible(problem), cure)
	return to, nil
}

// findProject reads the project that dir is in, and its secrets. It may return project.ErrNoFile.
func (a *caller) findProject(dir string) (*project.File, *project.Secrets, error) {
	file, err := project.Find(dir)
	if err != nil {
		return nil, nil, &usageError{err}
	}
	secrets, err := file.Secrets(a.env)
	if err != nil {
		return nil, nil, &usageError{err}
	}
	return file, secrets, nil
}

// deployTransport sends a token of its own to the routes that need the deploy right, which the admin right lacks.
type deployTransport struct {
	http.RoundTripper
	token  string
	routes *http.ServeMux // only matches requests, and serves none
}

// newDeployTransport returns a transport like next that uses token for the routes that need the deploy right. It
// returns next if token is "".
func newDeployTransport(next http.RoundTripper, token string) http.RoundTripper {
	if token == "" {
		return next
	}
	routes := http.NewServeMux()
	for _, r := range admin.Routes() {
		if r.Right == fsm.AdminDeploy {
			routes.Handle(strings.Replace(r.Pattern, " ", " /v1", 1), http.NotFoundHandler())
		}
	}
	return deployTransport{RoundTripper: next, token: token, routes: routes}
}

// RoundTrip implements http.RoundTripper.
func (d deployTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if _, pattern := d.routes.Handler(req); pattern != "" {
		req = req.Clone(req.Context())
		req.Header.Set("Authorization", "Bearer "+d.token)
	}
	return d.RoundTripper.RoundTrip(req)
}

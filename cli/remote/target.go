package remote

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/hosts/tunnel"
	"github.com/botnode/botnode/internal/operator/errs"
)

// The annotations of commands that FindTarget treats in a special way.
const (
	// ActsOnItsNode marks a command that changes the very node which it calls, so that any node won't do.
	ActsOnItsNode = "acts-on-its-node"
	// TakesBotFolder marks a command whose argument is a bot's folder. That folder's project counts.
	TakesBotFolder = "takes-bot-folder"
)

// Target is where a command sends its requests, and with which tokens. It has either url or hosts.
type Target struct {
	URL         string
	Hosts       []tunnel.Node // any of them will do
	Token       string
	DeployToken string // if set, it replaces token for the routes that need the deploy right
	BotFolder   string // the folder of the project file that the tokens were found by; may be ""
	InGo        bool   // that project is a bot of the Go framework
}

// String returns the target as --http takes it.
func (t Target) String() string {
	if len(t.Hosts) == 0 {
		return t.URL
	}
	return tunnel.AddressOf(t.Hosts...)
}

// EachNode returns a target for each single node, by the name of its host, or without ssh by the node's id.
func (t Target) EachNode(st *api.Status) map[string]Target {
	nodes := make(map[string]Target)
	for _, h := range t.Hosts {
		nodes[h.Host.String()] = Target{Hosts: []tunnel.Node{h}, Token: t.Token}
	}
	if len(t.Hosts) > 0 {
		return nodes
	}
	for _, n := range st.Nodes {
		if n.ID == st.ID {
			nodes[n.ID] = t
		} else if n.Alive && n.HTTPAddr != "" {
			nodes[n.ID] = Target{URL: withSameScheme(t.URL, n.HTTPAddr), Token: t.Token}
		}
	}
	return nodes
}

// FindTarget decides where a command sends its requests.
func (a *Caller) FindTarget(cmd *cobra.Command, args []string) (Target, error) {
	a.noteMistyped()
	dir := "."
	if _, isFolder := cmd.Annotations[TakesBotFolder]; isFolder && len(args) > 0 {
		dir = args[0]
	}
	token, err := a.Env.AdminToken()
	if err != nil {
		return Target{}, err
	}
	to := Target{URL: input.Text(a.Flags(), "http"), Token: token}
	if list, isSSH := strings.CutPrefix(to.URL, tunnel.Scheme); isSSH {
		to, err = a.namedHosts(list, token, dir)
	} else if token == "" && !a.Flags().Changed("http") {
		// A project file may be a stranger's, so it doesn't decide where a token from the environment goes.
		to, err = a.projectHosts(dir, to)
	}
	_, oneNode := cmd.Annotations[ActsOnItsNode]
	namesOneHost := len(to.Hosts) == 1 && a.Flags().Changed("http")
	if oneNode && len(to.Hosts) > 0 && !namesOneHost {
		return Target{},
			errs.WithHint(terminal.Usagef("%s acts on one node, which you have to choose", cmd.CommandPath()),
				"name its host, as in --http "+tunnel.AddressOf(to.Hosts[0]))
	}
	return to, err
}

// namedHosts returns the target for the hosts that --http lists. If token is "", the target gets the tokens of the
// project that dir is in, provided that they were made for all of these hosts.
func (a *Caller) namedHosts(list, token, dir string) (Target, error) {
	texts := strings.Split(list, ",")
	for i, text := range texts {
		texts[i] = strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(text), tunnel.Scheme), "/")
	}
	secrets := &project.Secrets{}
	file := &project.File{}
	if token == "" {
		found, itsSecrets, err := a.FindProject(dir)
		if err == nil {
			file = found
			secrets = itsSecrets
		} else if !errors.Is(err, project.ErrNoFile) {
			return Target{}, err
		}
	}
	hosts, err := tunnel.ParseNodes(texts, secrets.InstanceAt)
	if err != nil {
		return Target{}, terminal.Usagef("--http: %w", err)
	}
	isStranger := func(n tunnel.Node) bool {
		return !secrets.MadeFor(n.Host) || secrets.InstanceAt(n.Host) != n.Instance
	}
	if slices.ContainsFunc(hosts, isStranger) {
		return Target{Hosts: hosts, Token: token}, nil
	}
	to := projectTarget(file, secrets)
	to.Hosts = hosts
	a.nameBot(secrets)
	return to, nil
}

// projectTarget returns a target with a project's tokens, and no hosts yet.
func projectTarget(file *project.File, secrets *project.Secrets) Target {
	return Target{Token: secrets.AdminToken, DeployToken: secrets.DeployToken, BotFolder: file.Dir, InGo: file.InGo}
}

// nameBot says which bot a command acts on, if this computer has set up more than one.
func (a *Caller) nameBot(secrets *project.Secrets) {
	if len(secrets.SetUp()) > 1 {
		a.Warnf("bot: %s\n", terminal.Visible(secrets.Describe()))
	}
}

// WithOwnBots gives the error of a command outside of any project a hint that lists the user's bots.
func (a *Caller) WithOwnBots(err error) error {
	if !errors.Is(err, errs.ErrUnreachable) || len(a.Target.Hosts) > 0 || a.Flags().Changed("http") {
		return err
	}
	none, noneErr := project.New(".").Secrets(a.Env) // a new project's secrets know where the others are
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
func (a *Caller) projectHosts(dir string, otherwise Target) (Target, error) {
	file, secrets, err := a.FindProject(dir)
	if errors.Is(err, project.ErrNoFile) {
		return otherwise, nil
	}
	if err != nil {
		return Target{}, err
	}
	if len(secrets.Hosts) == 0 {
		return Target{},
			errs.WithHint(terminal.Usagef("%s names a cluster for which this computer has no tokens", file.Path()),
				"if the cluster is yours, run `botnode setup` with the names of its hosts; for another node, "+
					"pass --http")
	}
	if secrets.Export != "" {
		a.Warnf("the bot's nodes are off for an uninstall that was interrupted; `botnode setup --uninstall` goes on\n")
	}
	to := projectTarget(file, secrets)
	a.nameBot(secrets)
	var strangers []ssh.Host
	for _, h := range file.Hosts {
		if secrets.MadeFor(h) {
			to.Hosts = append(to.Hosts, tunnel.Node{Host: h, Instance: secrets.InstanceAt(h)})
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
	if len(to.Hosts) == 0 {
		return Target{}, errs.WithHint(terminal.Usagef("%s", problem), cure)
	}
	a.Warnf("%s; only the other hosts are used; %s\n", terminal.Visible(problem), cure)
	return to, nil
}

// FindProject reads the project that dir is in, and its secrets. It may return project.ErrNoFile.
func (a *Caller) FindProject(dir string) (*project.File, *project.Secrets, error) {
	file, err := project.Find(dir)
	if err != nil {
		return nil, nil, &terminal.UsageError{Err: err}
	}
	secrets, err := file.Secrets(a.Env)
	if err != nil {
		return nil, nil, &terminal.UsageError{Err: err}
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

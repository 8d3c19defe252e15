package setup

import (
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/tunnel"
)

// printBot names the bot, if this computer has set it up before. The folder may be another one, with the same token.
func (r *run) printBot() {
	if r.secrets.BotName != "" {
		r.printf("bot: %s\n", r.secrets.BotName)
	}
}

func (r *run) printList(title string, lines []string) {
	if len(lines) > 0 {
		r.printf("\n%s:\n", title)
	}
	for _, line := range lines {
		r.printf("  %s\n", line)
	}
}

func (r *run) printPlan(p *plan) {
	r.printList("the copies of the bot's data", p.seen)
	r.printList("taken along", p.taken)
	r.printList("left behind; `"+fetchCommand(r.from())+"` fetches a path after the move", p.left)
	if len(p.steps) > 0 {
		r.printf("\nthe plan:\n")
	}
	for i, s := range p.steps {
		r.printf("%3d. %s\n", i+1, s.text)
	}
	r.printf("\n")
	for _, note := range p.notes {
		r.printf("note: %s\n", note)
	}
	for _, each := range p.warnings {
		r.printf("warning: %s. Your choices:\n", each.what)
		for _, choice := range each.choices {
			r.printf("  - %s\n", choice)
		}
	}
	for _, each := range p.problems[:p.obstacles()] {
		r.printf("problem: %s\n  cure: %s\n", each.what, each.cure)
	}
	for _, each := range p.problems[p.obstacles():] {
		r.printf("to mend after these steps: %s\n  cure: %s\n", each.what, each.cure)
	}
}

// printOutcome says where the backups are, and what the user has to keep.
func (r *run) printOutcome() {
	r.printf("\n")
	if bucket := r.found.settings()[s3Variable]; bucket != "" {
		r.printf("The cluster copies its backups to %s.\n", bucket)
	} else {
		r.printf("The cluster's hourly backups don't leave its machines; --backup-s3 URL copies them to S3.\n" +
			"This computer gets a backup only at each `botnode setup`, `deploy` and change of a secret.\n")
	}
	r.printf("Keep a copy of %s elsewhere: without that key, no backup can be restored.\n", r.secrets.BackupKeyFile())
	r.printf("Commit %s. In this folder, `botnode deploy`, `botnode logs -f` and `botnode status` find the cluster.\n",
		project.FileName)
	if !r.inGo && slices.ContainsFunc(r.found.wanted(), func(m *machine) bool { return !m.instance.IsFirst() }) {
		r.printf("A CI reaches this bot with BOTNODE_HTTP=%s\n", tunnel.Scheme+strings.Join(r.secrets.Hosts, ","))
	}
	for _, name := range []string{"BOTNODE_HTTP", "BOTNODE_ADMIN_TOKEN", "BOTNODE_ADMIN_TOKEN_FILE"} {
		if value, _ := r.Env(name); value != "" {
			r.printf("First unset %s, with which commands ignore the project.\n", name)
		}
	}
}

package admin

import (
	"net/http"
	"strings"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// route is one row of the table of routes.
type route struct {
	pattern string
	right   fsm.AdminRight // the right required; some requests require more, see needs
	serve   func(*request) error
}

// Route describes one route of the API.
type Route struct {
	Pattern string // a method and a path below /v1
	Right   fsm.AdminRight
}

// Routes lists the API.
func Routes() []Route {
	var out []Route
	for _, r := range new(Server).routes() {
		out = append(out, Route{r.pattern, r.right})
	}
	return out
}

// routes lists the API below /v1, with the right that each route requires.
//
// The read right covers the routes that show no secret and change nothing. The operator right covers running the
// cluster. It also covers reading events, because an interaction's event contains the token that answers it. The admin
// right covers the routes that issue or change a secret, expose all stored data, permanently change the membership, or
// remove a bot. The deploy right covers the routes that decide which code the nodes run.
func (s *Server) routes() []route {
	b := &s.o.Backend
	reports := reportRoutes{b.Reporter}
	accounts := accountRoutes{b.Accounts}
	backups := backupRoutes{b.Backups, b.Archive, b.Catalog, b.Secrets}
	member := memberRoutes{b.Member}
	nodes := nodeRoutes{b.Nodes}
	placement := placementRoutes{b.Placer}
	sessions := sessionRoutes{b.Sessions}
	tokens := s.auth.tokens
	botTokens := botTokenRoutes{b.Tokens}
	secrets := secretRoutes{b.Secrets}
	debug := debugRoutes{s.o.Debugger}
	history := historyRoutes{b.History}
	uploads := newUploader(b.Self)
	releases := releaseRoutes{uploads, s.log, s.o.WorkerCommand}
	files := fileRoutes{uploads, b.FileHistory, s.log}
	env := envRoutes{b.TokenComparer, s.log}
	execs := execRoutes{b.Execs, s.log}
	return []route{
		{"GET /status", fsm.AdminRead, reports.status},
		{"GET /overview", fsm.AdminRead, s.overviews.serve},
		{"GET /series", fsm.AdminRead, history.series},
		{"GET /errors", fsm.AdminRead, errorRoutes{b.Errors}.list},
		{"GET /schedules", fsm.AdminRead, history.schedules},
		{"GET /guilds/{id}", fsm.AdminRead, describeGuild},
		{"GET /session", fsm.AdminRead, s.logins.get},
		{"GET /nodes", fsm.AdminRead, reports.nodes},
		{"GET /nodes/{id}", fsm.AdminRead, reports.node},
		{"GET /shards", fsm.AdminRead, reports.shards},
		{"GET /shards/{id}", fsm.AdminRead, reports.shard},
		{"GET /bots", fsm.AdminRead, reports.bots},
		{"POST /bots", fsm.AdminOperate, botRoutes{b.Bots}.add},
		{"DELETE /bots/{name}", fsm.AdminAll, botRoutes{b.Bots}.remove},
		{"GET /digest", fsm.AdminRead, getDigest},
		{"GET /examine", fsm.AdminRead, reports.examinations},
		{"GET /snapshot", fsm.AdminAll, backups.save},
		{"GET /backups", fsm.AdminAll, backups.list},
		{"GET /backups/{name}", fsm.AdminAll, backups.get},
		{"POST /backups", fsm.AdminAll, backups.keep},
		{"POST /backups/{name}/downloaded", fsm.AdminAll, backups.noteDownload},
		{"GET /debug/bundle", fsm.AdminAll, debug.bundle},
		{"GET /debug/pprof/{profile}", fsm.AdminAll, getProfile},
		{"GET /cache/stats", fsm.AdminRead, getCacheStats},
		{"GET /cache/search", fsm.AdminRead, searchCache},
		{"GET /cache/guilds/{id}", fsm.AdminRead, getGuild},
		{"GET /cache/guilds/{id}/{kind}", fsm.AdminRead, getGuildList},
		{"GET /cache/users/{id}", fsm.AdminRead, getUser},
		{"GET /kv", fsm.AdminRead, listKV},
		{"POST /kv", fsm.AdminOperate, importKV},
		{"GET /kv/{key...}", fsm.AdminRead, getKV},
		{"PUT /kv/{key...}", fsm.AdminOperate, putKV},
		{"DELETE /kv/{key...}", fsm.AdminOperate, deleteKV},
		{"GET /events", fsm.AdminOperate, getEvents},
		{"GET /logs", fsm.AdminOperateOrDeploy, logRoutes{b.Logs}.get},
		{"GET /why", fsm.AdminRead, whyRoutes{b.Explainer}.get},
		{"GET /config", fsm.AdminRead, getConfig},
		{"PUT /config", fsm.AdminOperate, putConfig},
		{"GET /program", fsm.AdminRead, programRoutes{b.Programs}.get},
		{"GET /program/new-errors", fsm.AdminRead, buildRoutes{b.Builds}.newErrors},
		{"POST /program/trial", fsm.AdminOperate, beginTrial},
		{"POST /program/requirements", fsm.AdminOperate, programRoutes{b.Programs}.meetRequirements},
		{"POST /alert-webhook", fsm.AdminAll, webhookRoutes(s.log).set},
		{"DELETE /alert-webhook", fsm.AdminAll, webhookRoutes(s.log).drop},
		{"POST /heartbeat-url", fsm.AdminAll, heartbeatRoutes(s.log).set},
		{"DELETE /heartbeat-url", fsm.AdminAll, heartbeatRoutes(s.log).drop},
		{"GET /dead-letters", fsm.AdminRead, listDeadLetters},
		{"GET /dead-letters/groups", fsm.AdminRead, listDeadLetterGroups},
		{"GET /dead-letters/{pos}", fsm.AdminRead, getDeadLetter},
		{"POST /dead-letters/retry", fsm.AdminOperate, retryDeadLetters},
		{"POST /dead-letters/drop", fsm.AdminOperate, dropDeadLetters},
		{"POST /dead-letters/{pos}/retry", fsm.AdminOperate, retryDeadLetter},
		{"POST /dead-letters/{pos}/drop", fsm.AdminOperate, dropDeadLetter},
		{"DELETE /dead-letters/{pos}", fsm.AdminOperate, dropDeadLetter},
		{"GET /timers", fsm.AdminRead, listTimers},
		{"GET /timers/{function}/{key}", fsm.AdminRead, getTimer},
		{"POST /timers/{function}/{key}/run", fsm.AdminOperate, unlessHeld(runTimer)},
		{"DELETE /timers/{function}/{key}", fsm.AdminOperate, cancelTimer},
		{"GET /worker", fsm.AdminRead, reports.worker},
		{"POST /worker/restart", fsm.AdminOperateOrDeploy, unlessHeld(workerRoutes{s.log}.restart)},
		{"POST /worker/stop", fsm.AdminOperateOrDeploy, workerRoutes{s.log}.stop},
		{"POST /worker/resume", fsm.AdminOperateOrDeploy, unlessHeld(workerRoutes{s.log}.resume)},
		{"DELETE /worker/lingering", fsm.AdminOperate, workerRoutes{s.log}.endLingering},
		{"DELETE /worker", fsm.AdminOperate, workerRoutes{s.log}.remove},
		{"GET /releases", fsm.AdminRead, listReleases},
		{"GET /releases/sums", fsm.AdminDeploy, unlessHeld(releases.listSums)},
		{"POST /releases", fsm.AdminDeploy, unlessHeld(releases.deploy)},
		{"POST /releases/rollback", fsm.AdminDeploy, unlessHeld(releases.rollBack)},
		{"POST /exec", fsm.AdminDeploy, unlessHeld(execs.start)},
		{"POST /exec/{node}/{id}/input", fsm.AdminDeploy, execs.input},
		{"GET /exec/{node}/{id}/output", fsm.AdminDeploy, execs.output},
		{"DELETE /exec/{node}/{id}", fsm.AdminDeploy, execs.end},
		{"GET /env", fsm.AdminRead, env.list},
		{"POST /env", fsm.AdminDeploy, unlessHeld(env.change)},
		{"POST /env/marks", fsm.AdminAll, env.mark},
		{"GET /files", fsm.AdminRead, listFiles},
		{"GET /files/sums", fsm.AdminDeploy, unlessHeld(listFileSums)},
		{"GET /files/archive", fsm.AdminAll, files.get},
		{"GET /files/history", fsm.AdminRead, files.describeHistory},
		{"GET /files/history/archive", fsm.AdminAll, files.getFromHistory},
		{"POST /files", fsm.AdminDeploy, unlessHeld(files.put)},
		{"GET /files/restore", fsm.AdminAll, unlessHeld(planRestore)},
		{"POST /files/restore", fsm.AdminAll, unlessHeld(files.restore)},
		{"POST /files/add", fsm.AdminAll, files.changePaths(addPaths)},
		{"POST /files/remove", fsm.AdminAll, files.changePaths(removePaths)},
		{"POST /files/accept-loss", fsm.AdminAll, files.reset(false)},
		{"POST /files/forget", fsm.AdminAll, files.reset(true)},
		{"GET /client-keys", fsm.AdminRead, listClientKeys},
		{"POST /client-keys", fsm.AdminAll, accounts.createClientKey},
		{"DELETE /client-keys/{name}", fsm.AdminAll, revokeClientKey},
		{"GET /join-tokens", fsm.AdminRead, listJoinTokens},
		{"POST /join-tokens", fsm.AdminAll, secrets.createJoinToken},
		{"DELETE /join-tokens/{id}", fsm.AdminAll, revokeJoinToken},
		{"GET /admin-tokens", fsm.AdminRead, tokens.list},
		{"POST /admin-tokens", fsm.AdminAll, tokens.create},
		{"DELETE /admin-tokens/{name}", fsm.AdminAll, tokens.revoke},
		{"GET /bot-token", fsm.AdminRead, botTokens.get},
		{"POST /bot-token", fsm.AdminAll, botTokens.set},
		{"DELETE /bot-token", fsm.AdminAll, botTokens.drop},
		{"GET /tls", fsm.AdminRead, secrets.getTLS},
		{"POST /tls/rotate", fsm.AdminAll, secrets.rotate},
		{"GET /tls/backup-key", fsm.AdminAll, backups.keys},
		{"POST /init", fsm.AdminOperate, member.init},
		{"POST /join", fsm.AdminOperate, member.join},
		{"POST /leave", fsm.AdminAll, member.leave},
		{"POST /nodes/{id}/drain", fsm.AdminOperate, nodes.drain(true)},
		{"DELETE /nodes/{id}/drain", fsm.AdminOperate, nodes.drain(false)},
		{"POST /nodes/{id}/outdated", fsm.AdminOperate, buildRoutes{b.Builds}.markOutdated(true)},
		{"DELETE /nodes/{id}/outdated", fsm.AdminOperate, buildRoutes{b.Builds}.markOutdated(false)},
		{"POST /nodes/{id}/promote", fsm.AdminOperate, nodes.setVoter(true)},
		{"POST /nodes/{id}/demote", fsm.AdminOperate, nodes.setVoter(false)},
		{"DELETE /nodes/{id}", fsm.AdminAll, nodes.remove},
		{"POST /leader/transfer", fsm.AdminOperate, nodes.transferLeader},
		{"POST /shards/{id}/move", fsm.AdminOperate, unlessHeld(placement.move)},
		{"POST /takeover", fsm.AdminOperate, unlessHeld(placement.takeover)},
		{"POST /reshard", fsm.AdminOperate, unlessHeld(sessions.reshard)},
		{"POST /shards/{id}/connect", fsm.AdminOperate, unlessHeld(sessions.connect)},
		{"POST /shards/{id}/disconnect", fsm.AdminOperate, sessions.disconnect},
		{"POST /shards/{id}/renew", fsm.AdminOperate, unlessHeld(sessions.renew)},
		{"GET /shards/{id}/state", fsm.AdminOperate, exportState},
		{"POST /shards/{id}/state", fsm.AdminOperate, sessions.importState},
		{"POST /upgrade/finalize", fsm.AdminAll, upgradeRoutes{b.Upgrades}.finalize},
		{"POST /restore", fsm.AdminAll, backups.restore},
		{"POST /restore/origin", fsm.AdminAll, originRoutes{b.Origins}.find},
		{"POST /forget", fsm.AdminAll, reports.forget},
		{"POST /release", fsm.AdminAll, unholdBots},
	}
}

// handler puts all routes together.
func (s *Server) handler() http.Handler {
	mux := http.NewServeMux()
	if s.o.MetricsOnly {
		s.health(mux)
		mux.Handle("GET /metrics", sameSite(s.o.Metrics))
		return mux
	}
	for _, r := range s.routes() {
		method, path, _ := strings.Cut(r.pattern, " ")
		mux.Handle(method+" /v1"+path, s.auth.require(r.right, s.serve(r.serve)))
	}
	mux.Handle("POST /v1/session", sameSite(s.serve(s.logins.login)))
	mux.Handle("DELETE /v1/session", sameSite(s.serve(s.logins.logout)))
	s.health(mux)
	if s.o.Metrics != nil {
		mux.Handle("GET /metrics", s.auth.require(fsm.AdminRead, s.o.Metrics))
	}
	mux.Handle("/v1/", s.auth.require(fsm.AdminRead, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		writeError(w, errs.WithHint(errs.ErrNotFound, "the API has no route "+r.Method+" "+r.URL.Path))
	})))
	if s.o.Root != nil {
		mux.Handle("/", s.o.Root)
	}
	return mux
}

// health adds the orchestrator's probes, which need no token.
func (s *Server) health(mux *http.ServeMux) {
	reports := reportRoutes{s.o.Backend.Reporter}
	mux.HandleFunc("GET /livez", reports.livez)
	mux.HandleFunc("GET /readyz", reports.readyz)
}

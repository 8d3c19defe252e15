package fsm

import "fmt"

// KnownRules is the newest version of the rules that this code implements. The rules are a number in the state that
// selects the effects of commands, so that nodes of two versions apply the log alike during an upgrade. A node that
// meets newer rules in a log or a snapshot stops: see NewerRulesError.
//
// Rules 12 are released, with version 0.5. So a new command or effect belongs to rules 13.
const KnownRules = 13

// RulesHoldBots are the first rules under which bots can be held.
const RulesHoldBots = 7

// RulesEventDelay are the first rules under which events wait for each other, and a presence may lack its data.
const RulesEventDelay = 7

// RulesFiredVersion are the first rules under which a KVWrite may be conditional on a timer that has fired.
const RulesFiredVersion = 7

// RulesWriteAlso are the first rules under which a KVWrite may change several keys.
const RulesWriteAlso = 8

// RulesEraseNames are the first rules under which an erasure also takes a user's names, stale members, direct messages
// to the user, and events that others have caused.
const RulesEraseNames = 8

// RulesMovedFiles are the first rules whose nodes all know that a bot's files may have been moved into a release.
const RulesMovedFiles = 9

// RulesQuietWait are the first rules under which a restart or a deploy may wait for a quiet moment.
const RulesQuietWait = 9

// RulesClusterPaths are the first rules under which the replicated paths are the cluster's, and not each node's.
const RulesClusterPaths = 9

// RulesParts are the first rules under which a worker may have parts.
const RulesParts = 9

// RulesInterruptions are the first rules under which the state knows which events a worker may have begun, and has the
// users of interrupted interactions told.
const RulesInterruptions = 10

// RulesCanaryEvidence are the first rules under which the list of errors counts users by release.
const RulesCanaryEvidence = 10

// RulesReleaseCommand are the first rules under which a release may have a command, and may ask for a new install.
const RulesReleaseCommand = 10

// RulesSharedWait are the first rules under which the parts of a worker share one limit for their quiet moments.
const RulesSharedWait = 10

// RulesSavedFiles are the first rules under which the files that a migration or a put replaces are kept, and a put may
// replace whole paths.
const RulesSavedFiles = 10

// RulesBackupFacts are the first rules under which the state knows its newest backups, the time of its last erasure,
// and the releases that were rolled back.
const RulesBackupFacts = 10

// RulesHome are the first rules under which a worker returns to its home node and stays there after crashes, and the
// shards and the leadership follow it.
const RulesHome = 11

// RulesLeftOut are the first rules under which a path inside a replicated folder can be left out.
const RulesLeftOut = 11

// RulesLostCopies are the first rules under which a copy that was lost with its node is told apart from a crash.
const RulesLostCopies = 11

// RulesOutdated are the first rules under which a node can be marked as outdated.
const RulesOutdated = 12

// RulesOrderedUpdates are the first rules whose nodes all keep the record of a message's announced updates.
const RulesOrderedUpdates = 13

// RulesFileHistory lets the nodes keep a history of the workers' files, on their disks and in S3.
const RulesFileHistory = 13

// RulesTrials are the first rules under which the state knows how each command has fared in each release, and the
// verdict on the newest one.
const RulesTrials = 13

// rulesSettings are the first rules under which a bot's settings override the nodes' flags for workers and alerts.
const rulesSettings = 10

// Effects that later rules added to existing commands.
const (
	rulesInteractions = 2 // Events note the tokens of interactions
	rulesRightsEnd    = 2 // PutClientKey ends the sessions of a key that loses RightEvents
	rulesConnectEnds  = 2 // Connect ends the sessions of clients for which it leaves a gap
	rulesOpenOnce     = 3 // OpenClient has no effect if a client session of the bot has ended since
	rulesSessionName  = 4 // an entry's SID tells apart two sessions to which Discord gave one id
	rulesOtherShards  = 4 // Configure changes the number of shards of a bot that has no session
	rulesKeyFull      = 4 // OpenClient doesn't evict a session whose client may be connected
	rulesThreads      = 4 // a channel event about a thread leaves it a thread in the cache
	rulesBans         = 4 // a ban drops the cached member if no GUILD_MEMBER_REMOVE will follow
	rulesCounted      = 5 // OpenClient opens a counted session

	rulesArrivals      = 5 // a guild of very many members is cached in steps
	rulesSessionNumber = 5 // Events and Lost may name a session's number

	rulesDepartures = 6 // a guild of very many members is removed in steps

	rulesObfuscation = 7 // an obfuscated channel keeps nothing of what was cached
	rulesAnswers     = 7 // events tell the answers to messages, and which objects are deleted
	rulesConsumers   = 7 // consumers, RightCatchUp and the bounds of catching up
	rulesInvitations = 7 // the entry of a GUILD_CREATE says whether the bot was invited
	rulesBulkBefore  = 7 // the entry of a MESSAGE_DELETE_BULK has the cached messages
	rulesErasure     = 7 // erasures, and the bound in time on events
	rulesShardZero   = 7 // what Discord sends to shard 0 whatever its guild moves with that shard when a bot grows

	rulesNewerPin = 8 // a planned move yields to a pin that was set after it was decided
	rulesSlowWork = 8 // entries that wait follow their shard, and erasures know the results of steps
	rulesErrors   = 8 // the list of a bot's errors
	rulesHazards  = 8 // hazards keep copies apart, and a copy that must end first drains with NoDrainLimit
	rulesNewLogin = 8 // a copy that has caught up may begin again
	rulesLinger   = 8 // copies hand over their jobs and ports, and linger
	rulesDefer    = 8 // nodes defer interactions, and RightDefer
	rulesFiles    = 8 // a worker's files and releases, and AdminDeploy

	rulesFindings  = 9 // what the add-ons of copies have seen
	rulesEnv       = 9 // a worker's environment variables
	rulesFallback  = 9 // a trial goes back to the code in the nodes' own folders only if every node has such code
	rulesExecs     = 9 // `botnode exec`, and the migrations of deploys
	rulesStop      = 9 // a worker can be stopped
	rulesStepNames = 9 // the requests inside a step are named by it

	rulesLargeBacklog = 9 // five minutes of events may wait for a consumer, and guilds that arrive count for little
	rulesPutOnTrial   = 9 // a put of files doesn't end the trial of a release that has crashed

	rulesFullDisk       = 10 // a worker avoids the nodes whose disks are full
	rulesPlainNames     = 10 // the values of some names aren't hidden in a worker's output
	rulesLastingCanary  = 10 // a canary outlasts a stop of the worker, and the next deploy cancels its release
	rulesRelaunch       = 10 // a part that a manager asks for again waits for the offers of all supervisors
	rulesLastingRestart = 10 // a rollback doesn't call off a restart that is due
	rulesQuickRollback  = 10 // a rollback switches all parts at once

	rulesExecInRelease  = 10 // an exec may name its release
	rulesMigrationMoves = 10 // a migration that hasn't begun is taken from a node that stops, drains or is silent

	rulesSuperseded = 11 // the count of superseded events, and the key worker_replay

	rulesLackOfDiscord = 11 // the bots avoid a node that alone lacks Discord
	rulesRefusedResume = 11 // a planned move is undone if Discord refuses the new owner's RESUME

	rulesGivenUp = 12 // an entry whose runner dies while it runs alone is failed by its next runner

	rulesSlowDisk   = 12 // shards, fail-backs and the leadership avoid a node whose disk is slow
	rulesVoiceJoins = 12 // the entry of a VOICE_STATE_UPDATE says whether its member has joined

	rulesImplied     = 12 // the cache makes the changes that an event implies, and for which Discord sends no event
	rulesWholeBefore = 12 // an entry's old object has its guild's id, and the old emojis and stickers are kept too
	rulesRepair      = 12 // a successor's guilds repair the cache, and the numbers of members are renewed

	rulesVenues = 13 // the cache drops a deleted channel's scheduled events

	rulesLoading = 13 // a worker's copy that is still loading may be active, and its start isn't over yet

	rulesDrainsOn = 13 // a worker's copy that a signal stops, and that has no successor, runs new events until it ends

	rulesLogouts = 13 // a logout from the console ends all copies of its cookie

	rulesFoundFiles = 13 // a worker's state files are replicated by themselves, or keep it on their node

	rulesQuietDrain = 13 // a worker leaves a draining node at a quiet moment

	rulesOwnBackups = 13 // the state knows the worker's files in the cluster's own backups

	rulesNeededHome = 13 // a worker may return to its home node without the setting failback

	rulesOldPermits = 13 // a permit to identify is forgotten when it delays no other any more
)

// OldestRules are the oldest rules under which this code changes the state, and so those of the oldest version that it
// runs beside. It still applies a log that has older rules, but proposes nothing until a leader has raised them.
const OldestRules = 12

// hasRules reports whether the given rules, or later ones, are in force.
func (s *State) hasRules(rules uint64) bool { return s.Rules >= rules }

// Allows reports whether the rules in force have a type of command.
func (s *State) Allows(cmd Command) bool { return s.Rules >= rulesOf(cmd) }

// needsRules refuses a command whose rules aren't in force.
func needsRules(rules uint64) Result {
	return refused(fmt.Sprintf("this feature needs a newer data format (rules version %d): upgrade all nodes. "+
		"If they run with --hold-rules, also run `botnode upgrade finalize`", rules))
}

// Rules raises the number that selects the effects of commands. It is
// proposed once every node of the cluster knows the new rules.
type Rules struct{ N uint64 }

func (c *Rules) wire(x codec) { x.uint(&c.N) }

func (c *Rules) apply(s *State) Result {
	if c.N < s.Rules {
		return refused("the cluster can't go back to an older data format (rules version)")
	}
	s.raiseRules(c.N)
	return Result{}
}

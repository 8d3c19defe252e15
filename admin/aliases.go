package admin

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/diagnostics/metrics"
	"github.com/botnode/botnode/internal/operator/errs"
)

// These names were released in this package and keep working. Nothing is added here: new code imports package api.

// The client and its types.
type (
	// Activity is [api.Activity].
	Activity = api.Activity
	// Backlog is [api.Backlog].
	Backlog = api.Backlog
	// Bot is [api.Bot].
	Bot = api.Bot
	// BotConfig is [api.BotConfig].
	BotConfig = api.BotConfig
	// BotTimers is [api.BotTimers].
	BotTimers = api.BotTimers
	// BotToken is [api.BotToken].
	BotToken = api.BotToken
	// CacheStats is [api.CacheStats].
	CacheStats = api.CacheStats
	// Client is [api.Client].
	Client = api.Client
	// ClientKey is [api.ClientKey].
	ClientKey = api.ClientKey
	// ConnectRequest is [api.ConnectRequest].
	ConnectRequest = api.ConnectRequest
	// DeadLetter is [api.DeadLetter].
	DeadLetter = api.DeadLetter
	// Digest is [api.Digest].
	Digest = api.Digest
	// DisconnectRequest is [api.DisconnectRequest].
	DisconnectRequest = api.DisconnectRequest
	// Event is [api.Event].
	Event = api.Event
	// EventsQuery is [api.EventsQuery].
	EventsQuery = api.EventsQuery
	// Examination is [api.Examination].
	Examination = api.Examination
	// Gap is [api.Gap].
	Gap = api.Gap
	// HandlerActivity is [api.HandlerActivity].
	HandlerActivity = api.HandlerActivity
	// Happening is [api.Happening].
	Happening = api.Happening
	// Identify is [api.Identify].
	Identify = api.Identify
	// InitResult is [api.InitResult].
	InitResult = api.InitResult
	// JoinResult is [api.JoinResult].
	JoinResult = api.JoinResult
	// JoinStage is [api.JoinStage].
	JoinStage = api.JoinStage
	// JoinToken is [api.JoinToken].
	JoinToken = api.JoinToken
	// KVItem is [api.KVItem].
	KVItem = api.KVItem
	// LeaderID is [api.LeaderID].
	LeaderID = api.LeaderID
	// Node is [api.Node].
	Node = api.Node
	// Overview is [api.Overview].
	Overview = api.Overview
	// Problem is [api.Problem].
	Problem = api.Problem
	// Quorum is [api.Quorum].
	Quorum = api.Quorum
	// Reshard is [api.Reshard].
	Reshard = api.Reshard
	// ReshardRequest is [api.ReshardRequest].
	ReshardRequest = api.ReshardRequest
	// RestoreOptions is [api.RestoreOptions].
	RestoreOptions = api.RestoreOptions
	// RestoreResult is [api.RestoreResult].
	RestoreResult = api.RestoreResult
	// Resume is [api.Resume].
	Resume = api.Resume
	// Session is [api.Session].
	Session = api.Session
	// Shard is [api.Shard].
	Shard = api.Shard
	// StateLine is [api.StateLine].
	StateLine = api.StateLine
	// Status is [api.Status].
	Status = api.Status
	// TLS is [api.TLS].
	TLS = api.TLS
	// TLSAuthority is [api.TLSAuthority].
	TLSAuthority = api.TLSAuthority
	// TLSMember is [api.TLSMember].
	TLSMember = api.TLSMember
	// Takeover is [api.Takeover].
	Takeover = api.Takeover
	// Timer is [api.Timer].
	Timer = api.Timer
	// TimerPage is [api.TimerPage].
	TimerPage = api.TimerPage
	// Token is [api.Token].
	Token = api.Token
	// UndoneEvent is [api.UndoneEvent].
	UndoneEvent = api.UndoneEvent
)

// Constants of package api.
const (
	DefaultJoinTokenLife = api.DefaultJoinTokenLife
	HappenedDeath        = api.HappenedDeath
	HappenedGap          = api.HappenedGap
	HappenedLeader       = api.HappenedLeader
	HappenedMove         = api.HappenedMove
	HappenedPlaced       = api.HappenedPlaced
	HappenedStart        = api.HappenedStart
	HappenedStop         = api.HappenedStop
	HappenedTakeover     = api.HappenedTakeover
	HappenedWarning      = api.HappenedWarning
	Linearizable         = api.Linearizable
	Local                = api.Local
	MaxAdminTokenLife    = api.MaxAdminTokenLife
	MaxDeadLetterPage    = api.MaxDeadLetterPage
	MaxJoinTokenLife     = api.MaxJoinTokenLife
	MaxKVPage            = api.MaxKVPage
	MaxKVPageBytes       = api.MaxKVPageBytes
	MaxTimerPage         = api.MaxTimerPage
)

// The types of errors.
type (
	// APIError is [api.APIError].
	APIError = errs.APIError
	// HintError is [api.HintError].
	HintError = errs.HintError
)

// The errors of the API and of its server.
var (
	ErrBadRequest     = errs.ErrBadRequest
	ErrBotRequired    = errs.ErrBotRequired
	ErrClosed         = errs.ErrClosed
	ErrConflict       = errs.ErrConflict
	ErrForbidden      = errs.ErrForbidden
	ErrInsecureBind   = errs.ErrInsecureBind
	ErrNoQuorum       = errs.ErrNoQuorum
	ErrNotFound       = errs.ErrNotFound
	ErrNotHealthy     = errs.ErrNotHealthy
	ErrNotInCluster   = errs.ErrNotInCluster
	ErrNotReady       = errs.ErrNotReady
	ErrPlainBind      = errs.ErrPlainBind
	ErrRefused        = errs.ErrRefused
	ErrTooManyTries   = errs.ErrTooManyTries
	ErrUnauthorized   = errs.ErrUnauthorized
	ErrUnknownBot     = errs.ErrUnknownBot
	ErrUnknownNode    = errs.ErrUnknownNode
	ErrUnknownOutcome = errs.ErrUnknownOutcome
	ErrUnknownShard   = errs.ErrUnknownShard
	ErrUnreachable    = errs.ErrUnreachable
)

// The exit codes of the command line.
const (
	ExitDone    = errs.ExitDone
	ExitFailed  = errs.ExitFailed
	ExitUnknown = errs.ExitUnknown
	ExitUsage   = errs.ExitUsage
)

// The types of the metrics.
type (
	// Disk is [metrics.Disk].
	Disk = metrics.Disk
	// Host is [metrics.Host].
	Host = metrics.Host
	// Meter is [metrics.Meter].
	Meter = metrics.Meter
	// MetricDoc is [metrics.MetricDoc].
	MetricDoc = metrics.MetricDoc
	// Storage is [metrics.Storage].
	Storage = metrics.Storage
)

// WithHint adds a hint to an error.
func WithHint(err error, hint string) error { return errs.WithHint(err, hint) }

// Hint returns what to do about an error, or "".
func Hint(err error) string { return errs.Hint(err) }

// Codes returns every code that an error response can carry.
func Codes() []string { return errs.Codes() }

// ExitCode returns the exit code of a command that ends with err.
func ExitCode(err error) int { return errs.ExitCode(err) }

// NewMeter makes a meter.
func NewMeter() *Meter { return metrics.NewMeter() }

// RegisterHost registers a collector that calls read at each scrape.
func RegisterHost(reg prometheus.Registerer, read func() Host) error {
	return metrics.RegisterHost(reg, read)
}

// BridgeMetrics adds the metrics of raft and memberlist to a registry.
func BridgeMetrics(reg prometheus.Registerer) error { return metrics.Bridge(reg) }

// MetricsHandler serves a registry at /metrics.
func MetricsHandler(reg prometheus.Gatherer) http.Handler { return metrics.Handler(reg) }

// Metrics lists a node's own metrics and those of its libraries.
func Metrics() (own, libraries []MetricDoc) { return metrics.List() }

package fsm

// Additions to the state's first format are appended to it as numbered extensions. An empty
// extension isn't written, so a state that doesn't use it has the same bytes and digest as in older
// versions.
//
// The list is closed: a new field of the state gets a row in addedFields, which all share the last extension.

// The numbers of the extensions. They are never reused.
const (
	extensionTrust       uint64 = 1
	extensionAdminTokens uint64 = 2
	extensionBotTokens   uint64 = 3
	extensionAgreed      uint64 = 4
	extensionEnded       uint64 = 5
	extensionCounting    uint64 = 6
	extensionSuccessions uint64 = 7
	extensionRemovals    uint64 = 8
	extensionHeld        uint64 = 9
	extensionConsumers   uint64 = 10
	extensionDeletions   uint64 = 11
	extensionInvitations uint64 = 12
	extensionErasures    uint64 = 13
	extensionHazards     uint64 = 14
	extensionLingering   uint64 = 15
	extensionDeferrals   uint64 = 16
	extensionFiles       uint64 = 17
	extensionQuietWaits  uint64 = 18
	extensionFindings    uint64 = 19
	extensionPaths       uint64 = 20
	extensionStops       uint64 = 21
	extensionExecs       uint64 = 22
	extensionEnv         uint64 = 23
	extensionParts       uint64 = 24

	extensionInterruptions uint64 = 25
	extensionFullDisks     uint64 = 26
	extensionLastRestarts  uint64 = 27
	extensionAlertWebhooks uint64 = 28
	extensionPlainNames    uint64 = 29

	extensionReleaseAdditions uint64 = 30
	extensionSavedFiles       uint64 = 31

	extensionBackups    uint64 = 32
	extensionRolledBack uint64 = 33
	extensionHeartbeats uint64 = 34

	extensionAutoRestarts uint64 = 35
	extensionSuperseded   uint64 = 36

	extensionLackOfDiscord uint64 = 37
	extensionResumeFacts   uint64 = 38

	extensionHomes      uint64 = 40
	extensionLeadership uint64 = 41

	extensionLeftOut    uint64 = 46
	extensionLostCopies uint64 = 50

	extensionAddedFields uint64 = 51 // the last, so that the fields' holders have been read before it
)

// extensions lists the state's extensions by number.
func (s *State) extensions() []extension {
	added := s.encodeAddedFields()
	wireAdded := func(x codec) {
		if x.isReading() {
			s.decodeAddedFields(x.r)
			return
		}
		x.w.b = append(x.w.b, added...)
	}
	return []extension{
		{extensionTrust, s.trust.Rev > 0, s.trust.wire},
		{extensionAdminTokens, s.adminTokens.Rev > 0, s.adminTokens.wire},
		{extensionBotTokens, len(s.botTokens.byBot) > 0, s.botTokens.wire},
		{extensionAgreed, s.agreed.Index > 0, s.agreed.wire},
		{extensionEnded, s.anyEnded(), s.wireEnded},
		{extensionCounting, s.anyCounted(), s.wireCounting},
		{extensionSuccessions, s.anySuccession(), s.wireSuccessions},
		{extensionRemovals, s.anyRemoval(), s.wireRemovals},
		{extensionHeld, s.BotsHeld != "", s.wireHeld},
		{extensionConsumers, len(s.botsWithConsumers()) > 0, s.wireConsumers},
		{extensionDeletions, len(s.botsWithDeletions()) > 0, s.wireDeletions},
		{extensionInvitations, s.anyInvitations(), s.wireInvitations},
		{extensionErasures, s.anyErasure(), s.wireErasures},
		{extensionHazards, s.anyHazard(), s.wireHazards},
		{extensionLingering, s.anyLingering(), s.wireLingering},
		{extensionDeferrals, len(s.botsWithDeferrals()) > 0, s.wireDeferrals},
		{extensionFiles, len(s.botsWithFiles()) > 0, s.wireFiles},
		{extensionQuietWaits, s.anyQuietWait(), s.wireQuietWaits},
		{extensionFindings, s.anyFindings(), s.wireFindings},
		{extensionPaths, s.anyClusterPaths(), s.wireClusterPaths},
		{extensionStops, s.anyStop(), s.wireStops},
		{extensionExecs, s.anyExecs(), s.wireExecs},
		{extensionEnv, s.anyEnv(), s.wireEnv},
		{extensionParts, s.anyParts(), s.wireParts},
		{extensionInterruptions, s.anyInterruptions(), s.wireInterruptions},
		{extensionFullDisks, s.anyDiskFacts(), s.wireFullDisks},
		{extensionLastRestarts, s.anyLastRestart(), s.wireLastRestarts},
		{extensionAlertWebhooks, s.anyAlertWebhook(), s.wireAlertWebhooks},
		{extensionPlainNames, s.anyPlainNames(), s.wirePlainNames},
		{extensionReleaseAdditions, s.anyReleaseAdditions(), s.wireReleaseAdditions},
		{extensionSavedFiles, s.anySavedFiles(), s.wireSavedFiles},
		{extensionBackups, s.backups != BackupFacts{}, s.backups.wire},
		{extensionRolledBack, s.anyRolledBack(), s.wireRolledBack},
		{extensionHeartbeats, s.anyHeartbeat(), s.wireHeartbeats},
		{extensionAutoRestarts, s.anyAutoRestart(), s.wireAutoRestarts},
		{extensionSuperseded, s.anySuperseded(), s.wireSuperseded},
		{extensionLackOfDiscord, s.anyLacksDiscord(), s.wireLackOfDiscord},
		{extensionResumeFacts, s.anyResumeFacts(), s.wireResumeFacts},
		{extensionHomes, s.anyHome(), s.wireHomes},
		{extensionLeadership, s.Leadership != Leadership{}, s.Leadership.wire},
		{extensionLeftOut, s.anyLeftOut(), s.wireLeftOut},
		{extensionLostCopies, s.anyLostCopies(), s.wireLostCopies},
		{extensionAddedFields, len(added) > 0, wireAdded},
	}
}

// extension is one addition to the format of the state. It is written only if used is true.
type extension struct {
	number uint64
	used   bool
	wire   func(codec)
}

func (s *State) wireExtensions(x codec) {
	if x.isReading() {
		s.decodeExtensions(x.r)
		return
	}
	s.encodeExtensions(x.w)
}

func (s *State) encodeExtensions(w *writer) {
	for _, x := range s.extensions() {
		if !x.used {
			continue
		}
		var part writer
		x.wire(writing(&part))
		w.uint(x.number)
		w.bytes(part.b)
	}
}

func (s *State) decodeExtensions(r *reader) {
	known := s.extensions()
	for len(r.b) > 0 && r.err == nil {
		number := r.uint()
		for len(known) > 0 && known[0].number < number {
			known = known[1:]
		}
		if len(known) == 0 || known[0].number != number {
			r.fail("the snapshot has an unknown or out-of-order section: upgrade this node")
			return
		}
		r.within(known[0].wire)
		known = known[1:]
	}
}

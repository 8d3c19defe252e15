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
	return []extension{
		{extensionTrust, s.trust.Rev > 0, s.trust.encode, s.trust.decode},
		{extensionAdminTokens, s.adminTokens.Rev > 0, s.adminTokens.encode, s.adminTokens.decode},
		{extensionBotTokens, len(s.botTokens.byBot) > 0, s.botTokens.encode, s.botTokens.decode},
		{extensionAgreed, s.agreed.Index > 0, s.agreed.encode, s.agreed.decode},
		{extensionEnded, s.anyEnded(), s.encodeEnded, s.decodeEnded},
		{extensionCounting, s.anyCounted(), s.encodeCounting, s.decodeCounting},
		{extensionSuccessions, s.anySuccession(), s.encodeSuccessions, s.decodeSuccessions},
		{extensionRemovals, s.anyRemoval(), s.encodeRemovals, s.decodeRemovals},
		{extensionHeld, s.BotsHeld != "", s.encodeHeld, s.decodeHeld},
		{extensionConsumers, len(s.botsWithConsumers()) > 0, s.encodeConsumers, s.decodeConsumers},
		{extensionDeletions, len(s.botsWithDeletions()) > 0, s.encodeDeletions, s.decodeDeletions},
		{extensionInvitations, s.anyInvitations(), s.encodeInvitations, s.decodeInvitations},
		{extensionErasures, s.anyErasure(), s.encodeErasures, s.decodeErasures},
		{extensionHazards, s.anyHazard(), s.encodeHazards, s.decodeHazards},
		{extensionLingering, s.anyLingering(), s.encodeLingering, s.decodeLingering},
		{extensionDeferrals, len(s.botsWithDeferrals()) > 0, s.encodeDeferrals, s.decodeDeferrals},
		{extensionFiles, len(s.botsWithFiles()) > 0, s.encodeFiles, s.decodeFiles},
		{extensionQuietWaits, s.anyQuietWait(), s.encodeQuietWaits, s.decodeQuietWaits},
		{extensionFindings, s.anyFindings(), s.encodeFindings, s.decodeFindings},
		{extensionPaths, s.anyClusterPaths(), s.encodeClusterPaths, s.decodeClusterPaths},
		{extensionStops, s.anyStop(), s.encodeStops, s.decodeStops},
		{extensionExecs, s.anyExecs(), s.encodeExecs, s.decodeExecs},
		{extensionEnv, s.anyEnv(), s.encodeEnv, s.decodeEnv},
		{extensionParts, s.anyParts(), s.encodeParts, s.decodeParts},
		{extensionInterruptions, s.anyInterruptions(), s.encodeInterruptions, s.decodeInterruptions},
		{extensionFullDisks, s.anyDiskFacts(), s.encodeFullDisks, s.decodeFullDisks},
		{extensionLastRestarts, s.anyLastRestart(), s.encodeLastRestarts, s.decodeLastRestarts},
		{extensionAlertWebhooks, s.anyAlertWebhook(), s.encodeAlertWebhooks, s.decodeAlertWebhooks},
		{extensionPlainNames, s.anyPlainNames(), s.encodePlainNames, s.decodePlainNames},
		{extensionReleaseAdditions, s.anyReleaseAdditions(), s.encodeReleaseAdditions, s.decodeReleaseAdditions},
		{extensionSavedFiles, s.anySavedFiles(), s.encodeSavedFiles, s.decodeSavedFiles},
		{extensionBackups, s.backups != BackupFacts{}, s.backups.encode, s.backups.decode},
		{extensionRolledBack, s.anyRolledBack(), s.encodeRolledBack, s.decodeRolledBack},
		{extensionHeartbeats, s.anyHeartbeat(), s.encodeHeartbeats, s.decodeHeartbeats},
		{extensionAutoRestarts, s.anyAutoRestart(), s.encodeAutoRestarts, s.decodeAutoRestarts},
		{extensionSuperseded, s.anySuperseded(), s.encodeSuperseded, s.decodeSuperseded},
		{extensionLackOfDiscord, s.anyLacksDiscord(), s.encodeLackOfDiscord, s.decodeLackOfDiscord},
		{extensionResumeFacts, s.anyResumeFacts(), s.encodeResumeFacts, s.decodeResumeFacts},
		{extensionHomes, s.anyHome(), s.encodeHomes, s.decodeHomes},
		{extensionLeadership, s.Leadership != Leadership{}, s.Leadership.encode, s.Leadership.decode},
		{extensionLeftOut, s.anyLeftOut(), s.encodeLeftOut, s.decodeLeftOut},
		{extensionLostCopies, s.anyLostCopies(), s.encodeLostCopies, s.decodeLostCopies},
		{extensionAddedFields, len(added) > 0, func(w *writer) { w.b = append(w.b, added...) }, s.decodeAddedFields},
	}
}

// extension is one addition to the format of the state. It is written only if used is true.
type extension struct {
	number uint64
	used   bool
	encode func(*writer)
	decode func(*reader)
}

func (s *State) encodeExtensions(w *writer) {
	for _, x := range s.extensions() {
		if !x.used {
			continue
		}
		var part writer
		x.encode(&part)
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
		r.within(known[0].decode)
		known = known[1:]
	}
}

package drafts

// forgetRestored drops all transactions if a backup has been restored since the last call, and returns the state's
// generation. The runs of those transactions are over, and their entries may be pending again. If they stayed, a
// handler's next run would read what its earlier run wrote, and wait for that run to commit.
func (d *Drafts) forgetRestored() (generation uint64) {
	generation = d.generation()
	if generation == d.current {
		return generation
	}
	d.current = generation
	for _, q := range d.queues {
		for len(q.items) > 0 {
			d.remove(q.items[0].txn)
		}
	}
	for len(d.rangeTxns) > 0 {
		d.remove(d.rangeTxns[0])
	}
	close(d.reruns.freed)
	d.reruns = newReruns()
	d.claimWaits = nil
	return generation
}

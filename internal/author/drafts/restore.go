package drafts

// forgetRestored drops all transactions if the state has been restored since the last call, and returns the state's
// generation. Their runs are over, and their entries may be pending again: a handler's next run would read what its
// earlier one wrote, and wait for that.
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
	return generation
}

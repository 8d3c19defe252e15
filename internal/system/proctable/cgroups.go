package proctable

import "github.com/prometheus/procfs"

// OwnControlGroups returns the control groups of this process, or none on a system without them.
func OwnControlGroups() []procfs.Cgroup {
	self, err := procfs.Self()
	if err != nil {
		return nil
	}
	groups, _ := self.Cgroups() // the kernel may lack them
	return groups
}

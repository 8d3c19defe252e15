package status

import "time"

// LinkSettles is how long a link between two nodes must be up, or down, before the status draws conclusions from it.
// The nodes don't all notice at the same moment that one of them has gone or come back.
const LinkSettles = 5 * time.Second

// routes finds the pairs of nodes that can't reach each other, although both run.
func (f *finder) routes() {
	for i, a := range f.Status.Nodes {
		for _, b := range f.Status.Nodes[i+1:] {
			if (f.lacksLink(a.ID, b.ID) || f.lacksLink(b.ID, a.ID)) && f.anyNodeLinksBoth(a.ID, b.ID) {
				f.add("route_broken",
					"check the firewalls and the network between "+a.ClusterAddr+" and "+b.ClusterAddr+
						": each must reach the other, over TCP and UDP",
					"the route between nodes %s and %s is broken, although a third node reaches both; "+
						"if that node fails, the cluster may stop", a.ID, b.ID)
			}
		}
	}
}

func (f *finder) lacksLink(from, to string) bool {
	isUp, isSettled := f.Reports[from].Links[to]
	return isSettled && !isUp
}

func (f *finder) anyNodeLinksBoth(a, b string) bool {
	for id := range f.Reports {
		if links := f.Reports[id].Links; links[a] && links[b] {
			return true
		}
	}
	return false
}

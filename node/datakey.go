package node

import "github.com/botnode/botnode/internal/datakey"

// openDataKey opens the key under which the node encrypts what it writes about people.
func (n *Node) openDataKey() (err error) {
	if n.o.Memory != nil {
		n.dataKey = n.o.Memory.dataKey
		return nil
	}
	n.dataKey, err = datakey.Open(n.o.DataDir, "", n.o.OutsideKeys)
	return err
}

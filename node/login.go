package node

// purposeLogin is the purpose of the key that logins at the admin API are sealed with.
const purposeLogin = "admin login"

// Seal implements admin.Sealer with the cluster's secret.
func (n *Node) Seal(label string, plain []byte) (box []byte, ok bool) {
	if !n.keys.Enabled() {
		return nil, false
	}
	secret, ok := n.keys.Current()
	if !ok {
		return nil, false
	}
	return secret.Seal(purposeLogin, label, plain), true
}

// Unseal implements admin.Sealer. During a rotation, the old and the new secret are both valid.
func (n *Node) Unseal(label string, box []byte) (plain []byte, ok bool) {
	if !n.keys.Enabled() {
		return nil, false
	}
	all, _ := n.keys.Secrets()
	for _, secret := range all {
		if plain, err := secret.Unseal(purposeLogin, label, box); err == nil {
			return plain, true
		}
	}
	return nil, false
}

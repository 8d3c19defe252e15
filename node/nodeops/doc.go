// Package nodeops carries out operators' commands on the cluster's nodes.
package nodeops

// Package cluster takes three nodes with 30 destinations through upgrades, incidents and
// rollouts, under writes. It sends each command to a random node. It runs in the full tier.
package cluster

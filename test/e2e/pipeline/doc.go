// Package pipeline runs binlogmq between real databases and brokers, and compares
// the messages that standard consumers receive with the database contents.
//
// The tests need the integration build tag.
//
// They cover crashes, failover, clusters, snapshots and configuration changes. "-args -seed N"
// repeats a workload.
//
// No make target includes the longer runs. Put the setting before "BINLOGMQ_TEST_FULL=1 go test
// -tags integration -timeout 2h -v":
//
//	BINLOGMQ_CLUSTER_ROUNDS=200                       -run 'TestCluster$'
//	BINLOGMQ_LEASE_ROUNDS=10 BINLOGMQ_LEASE_PAUSE=2m  -run TestTwoNodesI8
//	BINLOGMQ_SNAPSHOT_KILLS=100                       -run TestParallelSnapshotKills
package pipeline

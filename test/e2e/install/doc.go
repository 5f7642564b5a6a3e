// Package install tests the ways to install binlogmq: the deb package, go install
// and the Helm chart. Each test streams a row from MySQL to Kafka outside the checkout.
package install

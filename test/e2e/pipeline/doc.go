// Package pipeline runs binlogmq between real databases and brokers, and compares
// the messages that standard consumers receive with the database contents.
//
// The tests need the integration build tag.
package pipeline

// Package oversize tests rows that exceed a topic's size limit. It sends rows
// of up to 20 MB from MySQL to Kafka, Pulsar and a file, kills binlogmq between
// their parts, and changes broker limits.
//
// OVERSIZE_KILLS sets the number of kills in the long form.
package oversize

// Package killpoint names the instants at which the chaos suite kills or freezes the
// program: between a confirmation and the saving of a cursor, in the middle of a
// transaction, in the search of a lane, and so on.
//
// In a release, [Hit] only compares a pointer. In a binary from testenv.KillableBinary, it obeys the
// environment variable BINLOGMQ_KILLPOINT. It is safe for concurrent use.
package killpoint

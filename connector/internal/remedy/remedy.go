// Package remedy holds the fixes that several of the connector's errors share. A fix
// removes the cause. The recovery planner adds the command that ends the stop.
package remedy

// Reset is for a binlog that lacks the saved position.
const Reset = "unless the binlog was reset, restored from a backup or lost its end, correct source.address"

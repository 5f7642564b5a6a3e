package engine

// NewWithDrivers lets the simulation replace the source and the brokers.
var NewWithDrivers = newEngine

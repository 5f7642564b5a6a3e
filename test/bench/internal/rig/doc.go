// Package rig is the shared part of the benchmarks. It loads data sets, runs
// programs against them in alternating rounds, and measures the programs from
// outside. It needs the build tag bench. Package bench lists its settings.
package rig

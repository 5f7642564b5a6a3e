// Package config loads and validates the binlogmq configuration.
//
// [Load] reads a YAML file. [Config.Resolve] completes a [Config] that was built
// in code. Both apply the same defaults and report all errors at once.
// [Config.Warnings] lists settings that are valid but probably unintended.
// Errors and warnings never contain secrets.
//
// docs/reference/configuration.md describes every key.
package config

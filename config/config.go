package config

// Config is the whole configuration. In each section, a field's tag yaml is its key, and the tag
// enum lists its valid values. A zero field selects the default, which the tag default or the
// comment states. The tag effect says what a change does; see package configkey.
// Links in comments are relative to docs/reference/configuration.md.
type Config struct {
	// A name for [sharing a broker](../guide/kafka.md#sharing-a-cluster), as between test and production.
	Deployment string `yaml:"deployment" default:"default" effect:"restart"`
	// The [pipelines](#destinations).
	// Required.
	Destinations []Destination `yaml:"destinations"`
	// The [state store](#state-store).
	Meta Meta `yaml:"meta" effect:"restart"`
	// The [HTTP server](api.md).
	Admin Admin `yaml:"admin"`
	// The [Canal server](#canal-server).
	// Default: off.
	Canal *Canal `yaml:"canal" effect:"restart"`
	// The application log, on standard error.
	Log Log `yaml:"log"`
	// How long a graceful shutdown waits for messages in flight. A second signal ends the wait.
	StopTimeout Duration `yaml:"stop_timeout" default:"30s" effect:"local"`
	// Upper bound on resident [memory](#memory). It must cover the other settings.
	// Default: computed.
	Memory Bytes `yaml:"memory" effect:"local"`
	// [Memory](#memory) that all pipelines share for `ring` and `window`: 64 MiB, or what the largest one needs.
	// Default: computed.
	Buffers Bytes `yaml:"buffers" effect:"local"`
	// What the process does when all pipelines have stopped. It can `exit`, or `wait` and [stay
	// unhealthy](../guide/deployment.md), so that commands and the dashboard still work. With shared state, set
	// `admin.listen` and a token too.
	// Default: `exit`, or `wait` with `admin.listen`.
	OnFailure string `yaml:"on_failure" enum:"exit,wait" effect:"local"`

	origin origin
}

// Values of Config.OnFailure, the policy for a process whose destinations have
// all failed.
const (
	FailureExit = "exit"
	FailureWait = "wait" // stay up and unhealthy, so that an operator can recover
)

// Log configures the program's own log on standard error.
type Log struct {
	// The lowest level logged.
	Level string `yaml:"level" enum:"debug,info,warn,error" default:"info" effect:"local"`
	// The line format.
	Format string `yaml:"format" enum:"text,json" default:"text" effect:"restart"`
}

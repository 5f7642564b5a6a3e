package config

import "slices"

// FindDestination returns the destination with that name, or nil.
func (c *Config) FindDestination(name string) *Destination {
	if i := slices.IndexFunc(c.Destinations, func(d Destination) bool { return d.Name == name }); i >= 0 {
		return &c.Destinations[i]
	}
	return nil
}

// FindSink returns the sink with that name, or nil.
func (d *Destination) FindSink(name string) *Sink {
	if i := slices.IndexFunc(d.Sinks, func(s Sink) bool { return s.Name == name }); i >= 0 {
		return &d.Sinks[i]
	}
	return nil
}

package config

import "github.com/binlogmq/binlogmq/internal/lib/lists"

// FindDestination returns the destination with that name, or nil.
func (c *Config) FindDestination(name string) *Destination {
	return lists.Find(c.Destinations, func(d Destination) bool { return d.Name == name })
}

// DestinationNames returns the names in the order of the file.
func (c *Config) DestinationNames() (names []string) {
	for i := range c.Destinations {
		names = append(names, c.Destinations[i].Name)
	}
	return names
}

// FindSink returns the sink with that name, or nil.
func (d *Destination) FindSink(name string) *Sink {
	return lists.Find(d.Sinks, func(s Sink) bool { return s.Name == name })
}

// eachSink visits all sinks in the order of the file, with their keys in it.
func (c *Config) eachSink(visit func(key string, d *Destination, s *Sink)) {
	for i := range c.Destinations {
		d := &c.Destinations[i]
		for j := range d.Sinks {
			visit(indexKey(indexKey("destinations", i)+".sinks", j), d, &d.Sinks[j])
		}
	}
}

package config

// noteExplicitDefaults finds the keys that mean more if the file spells out their default value.
// The marks are not keys themselves, so the digests that nodes compare stay the same.
func (r *report) noteExplicitDefaults(c *Config) {
	c.eachSink(func(key string, _ *Destination, s *Sink) {
		if s.Kafka != nil {
			s.Kafka.explicitCompression = r.given(key + ".kafka.compression")
		}
		if s.Pulsar != nil {
			s.Pulsar.explicitHoldBytes = r.given(key + ".pulsar.hold.bytes")
		}
	})
}

// CompressesLargeMessages reports whether a Kafka sink compresses a message that would otherwise stop it.
func (s *Sink) CompressesLargeMessages() bool {
	byDefault := s.Kafka != nil && s.Kafka.Compression == "none" && !s.Kafka.explicitCompression
	return byDefault && s.Oversize == "stop"
}

// ExplicitHoldBytes returns hold.bytes, or 0 if that has its default.
func (p *Pulsar) ExplicitHoldBytes() Bytes {
	limits := p.HoldLimits()
	if limits == nil {
		return 0
	}
	if isDefault := limits.Bytes == new(Pulsar).HoldLimits().Bytes; isDefault && !p.explicitHoldBytes {
		return 0
	}
	return limits.Bytes
}

package factory

import (
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// OmitsTables reports whether the file includes all tables of the server, or of the URL's database,
// in a destination without saying so.
// d must belong to cfg, because saved state can give a copy another spelling.
func OmitsTables(cfg *config.Config, d *config.Destination) bool {
	if cfg.ImpliedDatabase(d) != "" {
		return true
	}
	if written := cfg.ClientTables(d); written != nil {
		return tablefilter.Implicit(written)
	}
	return tablefilter.Implicit(d.Tables)
}

// PublishesAllByOmission reports whether a sink or a client gets all tables of a destination
// that [OmitsTables]. Clients count, because they choose their filters later.
func PublishesAllByOmission(cfg *config.Config, d *config.Destination) bool {
	takesAll := func(s config.Sink) bool { return tablefilter.Implicit(tablefilter.AsWritten(s.Tables)) }
	servesClients := cfg.Canal != nil || len(d.Sinks) == 0
	return OmitsTables(cfg, d) && (servesClients || slices.ContainsFunc(d.Sinks, takesAll))
}

package cli

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// chooseTables asks for the tables if run would refuse cfg without them.
func (a *app) chooseTables(ctx context.Context, o *initOptions, cfg *config.Config) error {
	d := &cfg.Destinations[0]
	database := cfg.ImpliedDatabase(d)
	if o.noCheck || !factory.OmitsTables(cfg, d) {
		return nil
	}
	err := askSource(ctx, *d, func(ctx context.Context, source *connector.Connector) error {
		return source.CheckSelectOnAll(ctx, database)
	})
	if errcode.Of(err) != errcode.ConfigTablesRequired { // the check reports a source that does not answer
		return nil
	}
	all := cmp.Or(database, "*") + ".*"
	problem := fmt.Sprintf("no table is named, so %s would be published, but user %s is not known to have SELECT on %[1]s", all, d.Source.User)
	for _, canAsk := terminalOf(a.stdin); canAsk; {
		fmt.Fprintln(a.errs, problem)
		answer, err := a.ask(ctx, "Tables (comma-separated, such as shop.orders or shop.*, or "+all+" for all)", "")
		if err != nil {
			return err
		}
		canAsk = answer != ""
		answered := *o
		answered.tables = answer + "," + o.tables // which may have exclusions
		chosen, err := answered.config(a.configPath)
		if err != nil {
			fmt.Fprintln(a.errs, err)
		} else if !factory.OmitsTables(chosen, &chosen.Destinations[0]) {
			d.Tables = chosen.Destinations[0].Tables
			return nil
		}
	}
	return errcode.ConfigTablesRequired.New(problem).WithFixf("list what to publish with --tables, or for all pass --tables '%s'", all)
}

// askSource gives a question one attempt, with the password that the file will use.
func askSource(ctx context.Context, d config.Destination, ask func(context.Context, *connector.Connector) error) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	d.Source.Password = cmp.Or(d.Source.Password, config.Secret(os.Getenv(passwordVariable)))
	source, err := factory.NewSource(&d, factory.SourceState{}, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	return ask(ctx, source)
}

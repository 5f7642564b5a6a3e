package schema

import (
	"errors"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

// defaults gives a compiled table the defaults of its definition, which may be
// nil. If the definition leaves one open, it may look them up.
func (b *Builder) defaults(t *event.Table, n tablename.Name, def *ddl.Table) (err error) {
	if def == nil {
		return nil
	}
	if complete := setDefaults(t, def); !complete && b.opt.Defaults && b.opt.View != nil {
		if def, err = b.opt.View.resolveDefaults(n, def); err != nil {
			return err
		}
		setDefaults(t, def)
	}
	return t.Compile() // derived tables have copies of the columns
}

// setDefaults reports whether a lookup could add nothing for the NOT NULL columns.
func setDefaults(t *event.Table, def *ddl.Table) (complete bool) {
	if def.Defaults == "" {
		return false
	}
	declared := make(map[string]ddl.Default, len(def.Columns))
	for i := range def.Columns {
		declared[def.Columns[i].Name] = def.Columns[i].Default
	}
	complete = true
	for i := range t.Columns {
		c := &t.Columns[i]
		d := declared[c.Name]
		c.Default = nil
		c.Default = columnDefault(c, d)
		complete = complete && (c.Default != nil || d.Kind == "" || c.Nullable)
	}
	return complete || def.Defaults == ddl.DefaultsShown
}

func columnDefault(c *event.Column, d ddl.Default) *event.Default {
	if d.Kind == ddl.DefaultNow && (c.Class == event.ClassDatetime || c.Class == event.ClassTimestamp) {
		return &event.Default{Now: true}
	}
	if text, constant := d.Constant(); constant {
		if v, ok := sqlvalue.Parse(sqlvalue.Plain(c), text); ok {
			return &event.Default{Value: v}
		}
	}
	return nil
}

// resolveDefaults adds the server's current defaults to the definition at the
// reader's position. Decoding does not depend on them, so later statements are not
// undone. The outcome is recorded, because a replay must get the same one (I5).
func (v *View) resolveDefaults(n tablename.Name, def *ddl.Table) (*ddl.Table, error) {
	shown, _, err := v.src.Describe(n)
	if err != nil && !errors.Is(err, ErrNoTable) {
		return nil, err
	}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	current := v.h.defs.baseDefinition(n)
	if x := v.at(n); x != nil {
		current = x.Def
	}
	switch {
	case current == nil: // the history does not keep this table
		return def.WithDefaultsOf(shown), nil
	case current.Defaults == ddl.DefaultsShown: // another reader was first
		return current, nil
	}
	return v.amend(n, current, current.WithDefaultsOf(shown)), nil
}

package ddl

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
)

// This file lists the clauses of ALTER TABLE that are known to leave rows alone. Anything
// else has event.ImpactUnknown, so a gap in the lists costs only a comparison.
//
// They are indexes, constraints, defaults and comments; a MODIFY that keeps the column's type, position
// and nullability; ALGORITHM, LOCK, FORCE and some table options; and changes of partitions that keep every
// row. A statement with IGNORE, or one that changes the table's key, is never harmless.

// impact returns the worst impact among the clauses of ALTER TABLE.
func (d *describer) impact(list [][]token) event.Impact {
	worst := event.ImpactNone
	for _, c := range list {
		p := d.p.over(c)
		if p.at(1).is("PARTITION") || p.at(0).is("PARTITION") || p.at(1).is("PARTITIONING") && p.at(0).is("REMOVE") {
			return min(worst, p.partitionImpact()) // any further commas separate partitions
		}
		if at := partitioned(c); at > 0 { // it keeps every row, or fails
			p = d.p.over(c[:at])
		}
		worst = min(worst, d.clauseImpact(&p))
	}
	return worst
}

func (p *parser) partitionImpact() event.Impact {
	// Reorganizing LIST partitions discards the rows whose values are left out.
	ranges := p.at(0).is("REORGANIZE") && slices.ContainsFunc(p.t, func(t token) bool { return t.is("THAN") })
	return impactIf(ranges || p.oneOf("PARTITION", "REMOVE", "ADD", "COALESCE", "ANALYZE", "CHECK", "OPTIMIZE", "REBUILD"), event.ImpactNone)
}

func impactIf(known bool, impact event.Impact) event.Impact {
	if known {
		return impact
	}
	return event.ImpactUnknown
}

func (d *describer) clauseImpact(p *parser) event.Impact {
	switch {
	case p.word("ADD"):
		if p.word("CONSTRAINT") && !slices.ContainsFunc([]string{"PRIMARY", "UNIQUE", "FOREIGN", "CHECK"}, p.at(0).is) {
			p.ifExists()
			p.next()
		}
		if p.oneOf("PRIMARY", "UNIQUE") {
			return event.ImpactDefinition
		}
		return impactIf(p.oneOf("INDEX", "KEY", "FULLTEXT", "SPATIAL", "FOREIGN", "CHECK") || p.vectorIndex(), event.ImpactNone)
	case p.word("DROP"):
		if p.oneOf("FOREIGN", "CHECK") {
			return event.ImpactNone
		}
		return impactIf(p.oneOf("INDEX", "KEY", "CONSTRAINT", "PRIMARY"), event.ImpactDefinition)
	case p.word("RENAME"):
		return impactIf(p.oneOf("INDEX", "KEY"), event.ImpactNone)
	case p.word("ALTER"):
		if p.oneOf("INDEX", "KEY", "CHECK", "CONSTRAINT") {
			return event.ImpactNone
		}
		p.word("COLUMN")
		p.ifExists()
		p.column()
		return impactIf(p.word("SET", "DEFAULT") || p.word("DROP", "DEFAULT"), event.ImpactNone)
	case p.oneOf("MODIFY", "CHANGE"):
		return impactIf(d.onlyRedeclares(p), event.ImpactDefinition)
	}
	return impactIf(p.storageOptions(), event.ImpactNone)
}

// onlyRedeclares reads the rest of MODIFY or CHANGE, and reports whether an event.Definition
// shows all that it can do to values.
func (d *describer) onlyRedeclares(p *parser) bool {
	p.word("COLUMN")
	p.ifExists()
	if p.t[0].is("CHANGE") {
		if old, _ := p.column(); old != p.at(0).s { // two columns of one type may swap their names
			return false
		}
	}
	r := reader{p: p.over(p.t[p.i:]), srv: d.srv, mode: d.st.SQLMode, charset: "binary"}
	c, ok := r.definition()
	getsValues := c.generated || c.AutoIncrement || c.versions
	return ok && !getsValues && !c.AsLogged // it may become NOT NULL, which replaces its NULLs
}

// valuedOptions lists the harmless table options that take one value.
var valuedOptions = []string{"ALGORITHM", "LOCK", "COMMENT", "AUTO_INCREMENT", "CHARSET", "COLLATE", "ROW_FORMAT", "KEY_BLOCK_SIZE", "COMPRESSION", "ENCRYPTION",
	"TABLESPACE", "AUTOEXTEND_SIZE", "STATS_AUTO_RECALC", "STATS_PERSISTENT", "STATS_SAMPLE_PAGES", "PAGE_COMPRESSED", "PAGE_COMPRESSION_LEVEL", "ENCRYPTED",
	"ENCRYPTION_KEY_ID", "AVG_ROW_LENGTH", "MAX_ROWS", "MIN_ROWS", "PACK_KEYS"}

// storageOptions reports whether the clause has only options that change no row.
func (p *parser) storageOptions() bool {
	for !p.done() {
		switch {
		case p.oneOf("DEFAULT", "FORCE"), p.word("ENABLE", "KEYS"), p.word("DISABLE", "KEYS"):
		case p.oneOf(valuedOptions...), p.word("CHARACTER", "SET"):
			p.sign("=")
			p.next()
		case p.word("ENGINE"): // other engines may discard rows, or read them from elsewhere
			if p.sign("="); !strings.EqualFold(p.next().s, "InnoDB") {
				return false
			}
		default:
			return false
		}
	}
	return true
}

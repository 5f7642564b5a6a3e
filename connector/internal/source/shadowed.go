package source

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// absentTable does not exist. The server says so only to an account that can read its database.
const absentTable = "binlogmq access probe"

// shadow is a database in which a grant has no effect. The server applies only one of the
// database grants that match: MariaDB the most specific, and MySQL 8 often the oldest.
type shadow struct {
	database tablefilter.Range
	by       tablefilter.Range // the grant that applies instead
}

// rivalIn returns a grant without the privilege that may apply in r instead of one with it.
func (s *Privileges) rivalIn(r tablefilter.Range) (rival tablefilter.Range, found bool) {
	if s.all || s.literal {
		return rival, false
	}
	for _, granted := range s.Granted {
		if isOneTable(granted) || !granted.Meets(r) {
			continue
		}
		for _, other := range s.others {
			if other.Meets(r) && other.Meets(granted) && other.SchemaLike() != granted.SchemaLike() {
				return other, true
			}
		}
	}
	return rival, false
}

// findShadows asks the server about the databases in which grants compete. Their text does
// not decide it, because SHOW GRANTS merges the grants of roles, which do add up.
func (s *SQLSession) findShadows(ctx context.Context, sv *Server, p *Privileges) error {
	if _, found := p.rivalIn(tablefilter.LikeSchema("%")); !found {
		return nil
	}
	if s.probed != nil && s.probed.Text == p.Text {
		p.shadows = s.probed.shadows
		return nil
	}
	databases, err := s.Databases(ctx)
	if err != nil {
		return err
	}
	for _, name := range databases {
		database := tablefilter.One(sv.Folded(name), "")
		rival, found := p.rivalIn(database)
		if !found {
			continue
		}
		_, err := s.Query(ctx, "SELECT 1 FROM "+tablename.Name{Schema: name, Table: absentTable}.Quoted()+" LIMIT 0")
		if Denied(err) {
			p.shadows = append(p.shadows, shadow{database, rival})
		} else if err != nil && !Refused(err) {
			return err
		}
	}
	s.probed = p
	return nil
}

func (s *Privileges) isShadowed(r tablefilter.Range) bool {
	if !slices.ContainsFunc(s.shadows, func(x shadow) bool { return x.database.Meets(r) }) {
		return false
	}
	// The grant of a table always applies.
	return !slices.ContainsFunc(s.Granted, func(granted tablefilter.Range) bool { return isOneTable(granted) && r.Within(granted) })
}

func isOneTable(r tablefilter.Range) bool {
	_, table := r.Names()
	return table != ""
}

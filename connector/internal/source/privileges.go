package source

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Privileges holds the SELECT grants of an account. information_schema
// omits inaccessible tables, so only the grants show whether a listing is
// complete.
type Privileges struct {
	Text string // of all grants; it can contain a password hash

	all              bool // except for partial revokes
	Granted, revoked []tablefilter.Range
	partial          []tablefilter.Range // tables with column-level grants
	others           []tablefilter.Range // database grants without the privilege
	shadows          []shadow
	literal          bool // % and _ in database names are literal
	caseless         bool
	privilege        *regexp.Regexp // if set, it replaces SELECT
}

// grantLine parses a line of SHOW GRANTS that concerns tables.
var grantLine = regexp.MustCompile("^(GRANT|REVOKE) (.*?) ON (?:TABLE )?(\\*|`(?:[^`]|``)+`)\\.(\\*|`(?:[^`]|``)+`) (?:TO|FROM) ")

var (
	grantColumns = regexp.MustCompile(`\([^)]*\)`)
	grantSelect  = regexp.MustCompile(`(?:^|,) ?(?:SELECT|ALL|ALL PRIVILEGES)(?:,|$)`)
	grantTrigger = regexp.MustCompile(`(?:^|,) ?(?:TRIGGER|ALL|ALL PRIVILEGES)(?:,|$)`)
)

// add parses a line of SHOW GRANTS.
func (s *Privileges) add(line string) {
	m := grantLine.FindStringSubmatch(line)
	if m == nil {
		return
	}
	name := func(quoted string) string {
		quoted = strings.ReplaceAll(strings.Trim(quoted, "`"), "``", "`")
		if s.caseless {
			quoted = strings.ToLower(quoted)
		}
		return quoted
	}
	switch privileges := grantColumns.ReplaceAllString(m[2], "()"); {
	case !cmp.Or(s.privilege, grantSelect).MatchString(privileges):
		if strings.Contains(privileges, "SELECT ()") {
			s.partial = append(s.partial, tablefilter.One(name(m[3]), name(m[4])))
		}
		if m[1] == "GRANT" && m[3] != "*" && m[4] == "*" {
			s.others = append(s.others, tablefilter.LikeSchema(name(m[3])))
		}
	case m[1] == "REVOKE": // partial revoke of a global grant
		s.revoked = append(s.revoked, tablefilter.One(name(m[3]), ""))
	case m[3] == "*":
		s.all = true
	case m[4] != "*":
		s.Granted = append(s.Granted, tablefilter.One(name(m[3]), name(m[4])))
	case s.literal:
		s.Granted = append(s.Granted, tablefilter.One(name(m[3]), ""))
	default:
		s.Granted = append(s.Granted, tablefilter.LikeSchema(name(m[3])))
	}
}

// CanRead reports whether all tables in a range are readable.
func (s *Privileges) CanRead(r tablefilter.Range) bool { return s.grants(r) && !s.isShadowed(r) }

// CanReadAll reports whether the account has SELECT on *.*, without a partial revoke
// that concerns a captured table.
func (s *Privileges) CanReadAll(captured *tablefilter.Filter) bool {
	withheld := func(r tablefilter.Range) bool { return captured.MayTake(r) && !s.grants(r) }
	return s.all && !slices.ContainsFunc(s.revoked, withheld)
}

// CanReadTable is CanRead for one table.
func (s *Privileges) CanReadTable(sv *Server, n tablename.Name) bool {
	return s.CanRead(tablefilter.One(sv.Folded(n.Schema), sv.Folded(n.Table)))
}

// grants reports whether a grant covers a range, although it may be shadowed.
func (s *Privileges) grants(r tablefilter.Range) bool {
	if slices.ContainsFunc(s.Granted, r.Within) {
		return true
	}
	return s.all && !slices.ContainsFunc(s.revoked, r.Meets)
}

// lists reports whether information_schema shows all tables in a range, apart from shadows.
func (s *Privileges) lists(r tablefilter.Range) bool {
	return s.grants(r) || slices.ContainsFunc(s.partial, r.Within)
}

// MissingGrants returns the GRANT statements that the account needs to see all tables
// that both filters match.
func (s *Privileges) MissingGrants(captured, wanted *tablefilter.Filter, account string) (grants []string) {
	add := func(r tablefilter.Range) {
		schema, table := r.Names()
		on := "*.*"
		switch like := r.SchemaLike(); {
		case tablefilter.IsSystem(schema):
			return // snapshots do not read these
		case schema != "" && table != "":
			on = tablename.Quote(schema) + "." + tablename.Quote(table)
		case schema != "":
			on = tablename.Quote(schema) + ".*"
		case like != "%" && !s.literal && !strings.ContainsRune(like, '`'):
			on = "`" + like + "`.*"
		}
		if g := "GRANT SELECT ON " + on + " TO " + account; !slices.Contains(grants, g) {
			grants = append(grants, g)
		}
	}
	for _, c := range captured.Ranges() {
		for _, w := range wanted.Ranges() {
			switch {
			case !c.Meets(w) || s.lists(c) || s.lists(w):
			case w.Within(c):
				add(w)
			default:
				add(c)
			}
		}
	}
	for _, x := range s.shadows {
		affected := func(r tablefilter.Range) bool { return r.Meets(x.database) && s.isShadowed(r) }
		if slices.ContainsFunc(captured.Ranges(), affected) && slices.ContainsFunc(wanted.Ranges(), affected) {
			grants = append(grants, "GRANT SELECT ON "+tablename.Quote(x.by.SchemaLike())+".* TO "+account)
		}
	}
	return slices.Compact(grants)
}

// Privileges reads the account's grants, including those of active roles.
func (s *SQLSession) Privileges(ctx context.Context, sv *Server) (*Privileges, error) {
	privileges, err := s.grantsOf(ctx, sv, grantSelect)
	if err != nil {
		return nil, err
	}
	return privileges, s.findShadows(ctx, sv, privileges)
}

// ProvenPrivileges is Privileges for callers that ask the server about each table that the
// result does not cover. It is empty if SHOW GRANTS is refused, as by some proxies.
func (s *SQLSession) ProvenPrivileges(ctx context.Context, sv *Server) (*Privileges, error) {
	privileges, err := s.Privileges(ctx, sv)
	if ErrorCode(err) != 0 {
		return new(Privileges), nil
	}
	return privileges, err
}

// SeesTriggers reports whether information_schema shows the account the triggers of a table.
func (s *SQLSession) SeesTriggers(ctx context.Context, sv *Server, table tablename.Name) (bool, error) {
	grants, err := s.grantsOf(ctx, sv, grantTrigger)
	if err != nil {
		return false, err
	}
	database := tablefilter.One(sv.Folded(table.Schema), "")
	if rival, found := grants.rivalIn(database); found { // no harmless query tests this privilege
		grants.shadows = []shadow{{database, rival}}
	}
	return grants.CanReadTable(sv, table), nil
}

func (s *SQLSession) grantsOf(ctx context.Context, sv *Server, privilege *regexp.Regexp) (*Privileges, error) {
	out := &Privileges{caseless: sv.Caseless(), privilege: privilege}
	r, err := s.Query(ctx, "SHOW VARIABLES LIKE 'partial\\_revokes'")
	if err != nil {
		return nil, err
	}
	out.literal = r.Rows() > 0 && r.Text(0, 1) == "ON"
	var text strings.Builder
	for _, q := range []string{"SHOW GRANTS", "SHOW GRANTS FOR PUBLIC"} {
		r, err := s.Query(ctx, q)
		if q != "SHOW GRANTS" && ErrorCode(err) != 0 {
			break // it knows no PUBLIC, or this one has got nothing
		}
		if err != nil {
			return nil, err
		}
		for i := range r.Rows() {
			out.add(r.Text(i, 0))
			text.WriteString(r.Text(i, 0))
		}
		if !sv.MariaDB {
			break
		}
	}
	out.Text = text.String()
	return out, nil
}

// CanReadDatabase reports whether the account can read every table of a database.
func (s *Privileges) CanReadDatabase(name string) bool {
	all, err := tablefilter.New([]string{tablefilter.Literal(tablename.Name{Schema: name}) + "*"})
	return err == nil && slices.ContainsFunc(all.Ranges(), s.CanRead)
}

// Rights returns a text that stays the same as long as a new session would have this one's
// privileges. It is "" if that is unknown, as with roles, which a session activates at its login.
func (s *SQLSession) Rights(ctx context.Context) string {
	s.probed = nil // there may be new databases
	var text strings.Builder
	hasRoles := false
	err := s.Each(ctx, "SHOW GRANTS", func(line string) bool {
		text.WriteString(line)
		hasRoles = !strings.Contains(line, " ON ")
		return !hasRoles
	})
	if err != nil || hasRoles {
		return ""
	}
	return text.String()
}

package binlog

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// tableReference is an entry of a FROM clause.
type tableReference struct {
	tablename.Name
	alias string // the word after the name; it is a keyword if there is no alias
}

// written returns the tables that a statement writes directly. If a multi-table
// statement does not qualify its targets, all its tables count. It returns
// false if the text does not determine them, as for CALL. An empty schema means
// the session's default database.
func written(text []byte, mode uint64) (tables []tablename.Name, ok bool) {
	l := names{Rest: text, Mode: mode}
	if l.next(); l.word() == "WITH" {
		l.skipTo("UPDATE", "DELETE", "SELECT")
	}
	switch l.word() {
	case "SET": // MariaDB: SET STATEMENT variable=value FOR statement
		if l.next(); l.word() != "STATEMENT" || !l.variables() {
			return nil, false
		}
		return written(l.Rest, mode)
	case "ANALYZE":
		l.analyzed()
		return written(l.Rest, mode)
	case "INSERT", "REPLACE":
		l.pass("LOW_PRIORITY", "DELAYED", "HIGH_PRIORITY", "IGNORE", "INTO")
		return l.one()
	case "CREATE": // TABLE ... SELECT
		l.pass("OR", "REPLACE", "TABLE", "IF", "NOT", "EXISTS")
		return l.one()
	case "LOAD":
		for l.tok != nil {
			if l.word() == "INTO" {
				if l.next(); l.word() == "TABLE" {
					l.next()
					return l.one()
				}
				continue
			}
			l.next()
		}
		return nil, false
	case "UPDATE":
		l.pass("LOW_PRIORITY", "IGNORE")
		refs, ok := l.references()
		return resolveTargets(l.assignedTables(), refs), ok && len(refs) > 0
	case "DELETE":
		l.pass("LOW_PRIORITY", "QUICK", "IGNORE")
		return l.deleteTargets()
	}
	return nil, false
}

// names reads table names. tok is the token that comes next.
type names struct {
	words
	tok []byte
}

func (l *names) next() { l.tok = l.token() }

// word is the next token in upper case if it is a bare word that may be a keyword.
func (l *names) word() string {
	if l.named || !l.bare {
		return ""
	}
	return strings.ToUpper(string(l.tok))
}

// pass skips the current token and any of the given words that follow it.
func (l *names) pass(optional ...string) {
	for l.next(); slices.Contains(optional, l.word()); l.next() {
	}
}

func (l *names) identifier() (string, bool) {
	t := l.tok
	switch {
	case len(t) == 0:
		return "", false
	case t[0] == '`' || t[0] == '"' || t[0] == '[' && len(t) > 1:
		l.next()
		quote := strings.Replace(string(t[:1]), "[", "]", 1)
		return strings.ReplaceAll(string(t[1:]), quote+quote, quote), true
	case l.bare:
		l.next()
		return string(t), true
	}
	return "", false
}

// name reads [schema.]table[.*].
func (l *names) name() (t tablename.Name, ok bool) {
	if t.Table, ok = l.identifier(); !ok {
		return t, false
	}
	for string(l.tok) == "." {
		l.next()
		if string(l.tok) == "*" {
			l.next()
			return t, true
		}
		if t.Schema != "" {
			return t, false
		}
		t.Schema = t.Table
		if t.Table, ok = l.identifier(); !ok {
			return t, false
		}
	}
	return t, true
}

func (l *names) one() ([]tablename.Name, bool) {
	t, ok := l.name()
	return []tablename.Name{t}, ok
}

// skipItem skips a token, or a whole parenthesized group.
func (l *names) skipItem() {
	for depth := 0; l.tok != nil; {
		switch string(l.tok) {
		case "(":
			depth++
		case ")":
			depth--
		}
		if l.next(); depth <= 0 {
			return
		}
	}
}

// skipTo advances to one of the keywords or signs, outside parentheses.
func (l *names) skipTo(stops ...string) {
	for l.tok != nil && !slices.Contains(stops, l.keywordOrSign()) {
		l.skipItem()
	}
}

func (l *names) keywordOrSign() string {
	if len(l.tok) == 1 && !l.bare {
		return string(l.tok)
	}
	return l.word()
}

// references parses a list of joined tables. It omits derived tables, which
// cannot be written.
func (l *names) references() (refs []tableReference, ok bool) {
	depth, expectTable := 0, true
	for l.tok != nil {
		switch w := l.keywordOrSign(); {
		case slices.Contains([]string{"SET", "WHERE", "GROUP", "HAVING", "ORDER", "LIMIT", "UNION", "UPDATE"}, w), w == ")" && depth == 0:
			return refs, !expectTable
		case w == ")":
			depth--
			l.next()
		case w == "," || w == "JOIN" || w == "STRAIGHT_JOIN":
			expectTable = true
			l.next()
		case w == "FOR": // FOR JOIN and FOR ORDER BY in an index hint
			l.next()
			l.next()
		case !expectTable:
			l.skipItem()
		case w == "(":
			depth++
			l.next()
		case w == "SELECT" || w == "WITH" || w == "VALUES" || w == "TABLE":
			l.skipTo(")")
			expectTable = false
		case w == "DUAL":
			expectTable = false
		default:
			name, ok := l.name()
			if !ok {
				return nil, false
			}
			if string(l.tok) != "(" { // JSON_TABLE or LATERAL
				refs = append(refs, tableReference{name, l.peekAlias()})
			}
			expectTable = false
		}
	}
	return refs, !expectTable
}

func (l *names) peekAlias() string {
	ahead := *l
	if ahead.word() == "PARTITION" {
		ahead.next()
		ahead.skipItem()
	}
	if ahead.word() == "AS" {
		ahead.next()
	}
	alias, _ := ahead.identifier()
	return alias
}

// assignedTables returns the table qualifier of each column in a SET clause,
// or "" for an unqualified column.
func (l *names) assignedTables() (qualifiers []string) {
	for l.word() == "SET" || string(l.tok) == "," {
		l.next()
		qualifier := ""
		for part, _ := l.identifier(); string(l.tok) == "."; part, _ = l.identifier() {
			qualifier = part
			l.next()
		}
		qualifiers = append(qualifiers, qualifier)
		l.skipTo(",", "WHERE", "ORDER")
	}
	return qualifiers
}

// deleteTargets parses "FROM table", "targets FROM tables" and
// "FROM targets USING tables".
func (l *names) deleteTargets() ([]tablename.Name, bool) {
	from := l.word() == "FROM"
	if from {
		l.next()
	}
	var targets []string
	for {
		t, ok := l.name()
		if !ok {
			return nil, false
		}
		targets = append(targets, t.Table)
		w := l.keywordOrSign()
		l.next()
		switch w {
		case ",":
		case "FROM", "USING":
			refs, ok := l.references()
			return resolveTargets(targets, refs), ok && len(refs) > 0
		default:
			return []tablename.Name{t}, from && len(targets) == 1
		}
	}
}

// resolveTargets returns the tables whose name or alias is among the targets.
// It returns all tables unless every target is found.
func resolveTargets(targets []string, refs []tableReference) (tables []tablename.Name) {
	matches := func(target string, r tableReference) bool {
		return target != "" && (strings.EqualFold(target, r.Table) || strings.EqualFold(target, r.alias))
	}
	resolved := len(targets) > 0
	for _, target := range targets {
		resolved = resolved && slices.ContainsFunc(refs, func(r tableReference) bool { return matches(target, r) })
	}
	for _, r := range refs {
		if !resolved || slices.ContainsFunc(targets, func(target string) bool { return matches(target, r) }) {
			tables = append(tables, r.Name)
		}
	}
	return tables
}

// referenced returns the tables in all FROM clauses of a statement, and in the
// table list of an UPDATE or DELETE.
func referenced(text []byte, mode uint64) (tables []tablename.Name) {
	l := names{Rest: text, Mode: mode}
	previous := ""
	for l.next(); l.tok != nil; {
		w := l.word()
		l.next()
		if w == "FROM" || w == "UPDATE" && previous != "KEY" || w == "USING" && string(l.tok) != "(" {
			clause := l
			if first := clause.word(); first == "LOW_PRIORITY" || first == "IGNORE" {
				clause.pass("IGNORE")
			}
			refs, _ := clause.references()
			for _, r := range refs {
				tables = append(tables, r.Name)
			}
		}
		previous = w
	}
	return tables
}

// changesRows reports whether a statement can delete and update existing rows, which is
// when foreign keys act.
func changesRows(text []byte, mode uint64) (deletes, updates bool) {
	l := names{Rest: text, Mode: mode}
	for l.next(); l.tok != nil; {
		w := l.word()
		l.next()
		deletes = deletes || w == "DELETE" || w == "REPLACE" && string(l.tok) != "("
		updates = updates || w == "UPDATE"
	}
	return deletes, updates
}

// mayCallStoredFunction reports whether a parenthesis follows a name that is
// not a known keyword or built-in function, nor the target of an INSERT.
func mayCallStoredFunction(text []byte, mode uint64) bool {
	l := names{Rest: text, Mode: mode}
	if l.next(); l.word() == "INSERT" || l.word() == "REPLACE" || l.word() == "CREATE" {
		l.pass("LOW_PRIORITY", "DELAYED", "HIGH_PRIORITY", "IGNORE", "INTO", "TABLE", "IF", "NOT", "EXISTS")
		l.name()
	}
	for l.tok != nil {
		w := l.word()
		if _, ok := l.identifier(); !ok {
			l.next()
		} else if string(l.tok) == "(" && !slices.Contains(builtins, w) {
			return true
		}
	}
	return false
}

// builtins are words that can precede a parenthesis without calling a stored
// function. A missing word only makes the check stricter. The last line has
// the hash functions that Percona Toolkit installs as plugins.
var builtins = strings.Fields(`
	ALL AND ANY AS BETWEEN BY CASE DISTINCT DIV ELSE EXISTS FROM HAVING IN INDEX INTERVAL JOIN KEY LATERAL LIKE NOT ON OR
	OVER PARTITION ROW SELECT SOME THEN UNION UNIQUE UPDATE USING VALUE VALUES WHEN WHERE XOR
	BIGINT BINARY CHAR DATETIME DECIMAL INT SMALLINT TINYINT VARBINARY VARCHAR
	AVG BIT_AND BIT_OR BIT_XOR COUNT DENSE_RANK GROUP_CONCAT LAG LEAD MAX MIN RANK ROW_NUMBER STD STDDEV SUM VARIANCE
	CAST COALESCE CONVERT GREATEST IF IFNULL ISNULL LEAST NULLIF
	ABS CEIL CEILING CONV EXP FLOOR LN LOG MOD POW POWER RAND ROUND SIGN SQRT TRUNCATE
	ASCII BIN CHAR_LENGTH CONCAT CONCAT_WS ELT FIELD FIND_IN_SET FORMAT HEX INSTR LCASE LEFT LENGTH LOCATE LOWER LPAD LTRIM
	MID OCTET_LENGTH QUOTE REPEAT REPLACE REVERSE RIGHT RPAD RTRIM SUBSTR SUBSTRING SUBSTRING_INDEX TRIM UCASE UNHEX UPPER
	ADDDATE CONVERT_TZ CURDATE CURRENT_DATE CURRENT_TIMESTAMP CURTIME DATE DATEDIFF DATE_ADD DATE_FORMAT DATE_SUB DAY
	DAYOFWEEK EXTRACT FROM_UNIXTIME HOUR LAST_DAY MINUTE MONTH NOW QUARTER SECOND STR_TO_DATE SUBDATE SYSDATE TIME
	TIMESTAMP TIMESTAMPADD TIMESTAMPDIFF TO_DAYS UNIX_TIMESTAMP UTC_TIMESTAMP WEEK YEAR
	JSON_ARRAY JSON_EXTRACT JSON_LENGTH JSON_OBJECT JSON_UNQUOTE ST_ASBINARY ST_ASTEXT
	CONNECTION_ID CRC32 CURRENT_USER DATABASE LAST_INSERT_ID MD5 NAME_CONST SHA SHA1 SHA2 USER UUID VERSION
	FNV1A_64 FNV_64 MURMUR_HASH`)

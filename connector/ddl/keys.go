package ddl

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Keys describes a table's unique keys, one of which the server promotes when
// there is no primary key. It is immutable.
type Keys struct {
	// Unique is in the server's order, unless Unordered is set. It omits
	// functional and long hash keys, which are never promoted.
	Unique    []UniqueKey `json:"unique,omitempty"`
	Unordered bool        `json:"unordered,omitempty"`

	// Others holds the names that other indexes may have. The server avoids
	// them when it names a key.
	Others []string `json:"others,omitempty"`

	// Unproven records a failed attempt to establish the keys, so that a replay
	// does not try again and reach another result.
	Unproven bool `json:"unproven,omitempty"`
}

// UniqueKey is a unique index.
type UniqueKey struct {
	Name   string    `json:"name"`
	Unsure bool      `json:"unsure,omitempty"` // the server may have appended a number to Name
	Parts  []KeyPart `json:"parts"`

	// Hash marks MariaDB's USING HASH. Depending on the engine and the version, such a key is a
	// hash in a hidden column, which is never promoted, until an ALTER makes it an ordinary one.
	Hash bool `json:"hash,omitempty"`
}

// KeyPart is one column of a [UniqueKey].
type KeyPart struct {
	Column string `json:"column"`
	Prefix uint64 `json:"prefix,omitempty"` // in characters; 0: the whole column
}

// PromotedKey returns the column indexes of the key that the server uses when
// the table has no primary key: the first unique key over whole, stored, NOT NULL
// columns. The result is nil if there is none. known is false if the definition
// does not determine the key.
func (t *Table) PromotedKey() (key []int, known bool) {
	if t.Keys == nil {
		return nil, !slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Hidden == "" && (!c.Nullable || c.AsLogged) })
	}
	for _, k := range t.Keys.Unique {
		if t.rank(k) > 0 || k.Hash && t.Keys.Unproven {
			continue
		}
		if key != nil || k.Hash {
			return nil, false
		}
		for _, part := range k.Parts {
			key = append(key, t.find(part.Column))
		}
		if !t.Keys.Unordered {
			break
		}
	}
	return key, true
}

// rank is the value by which the server sorts unique keys. Only rank 0 is promoted.
func (t *Table) rank(k UniqueKey) (rank int) {
	const virtual, prefixed, nullable = 1, 2, 4
	for _, part := range k.Parts {
		i := t.find(part.Column)
		if i < 0 || t.Columns[i].Nullable && !t.Columns[i].AsLogged {
			rank |= nullable
		}
		if part.Prefix > 0 {
			rank |= prefixed
		}
		if i >= 0 && t.Columns[i].Virtual {
			rank |= virtual
		}
	}
	return rank
}

// normalize spells key parts as information_schema does. A prefix that covers
// its column is no prefix. It returns false if a part is not a column.
func (t *Table) normalize(parts []KeyPart) bool {
	for i := range parts {
		at := t.find(parts[i].Column)
		if at < 0 {
			return false
		}
		c := &t.Columns[at]
		parts[i].Column = c.Name
		large := strings.HasSuffix(c.DataType, "text") || strings.HasSuffix(c.DataType, "blob") || slices.Contains(geometries, strings.ToUpper(c.DataType))
		if !large && parts[i].Prefix*max(width(c.Charset), 1) >= c.Octets {
			parts[i].Prefix = 0
		}
	}
	return true
}

type renaming struct{ from, to string }

// indexEdits collects the index clauses of one statement.
type indexEdits struct {
	added       []UniqueKey // Name is empty if the server chooses it
	others      []string    // possible names of other new indexes
	dropped     []string
	renamed     []renaming
	conditional bool // a unique key is added with IF NOT EXISTS
}

func (e *editor) addIndex(name string, parts []token, unique bool) {
	x, k := &e.indexes, UniqueKey{Name: name}
	for _, part := range e.split(parts) {
		p := e.p.over(part)
		column, ok := p.ident()
		unique = unique && ok
		var prefix uint64
		if p.sign("(") {
			prefix, _ = strconv.ParseUint(p.next().s, 10, 32)
		}
		k.Parts = append(k.Parts, KeyPart{column, prefix})
	}
	if unique {
		x.added = append(x.added, k)
	} else {
		x.others = append(x.others, cmp.Or(name, k.Parts[0].Column))
	}
}

// addForeign records the names that a foreign key's implicit index can get.
func (e *editor) addForeign(constraint string, p *parser) {
	p.word("IF", "NOT", "EXISTS")
	if name, ok := p.ident(); ok {
		e.indexes.others = append(e.indexes.others, name)
	}
	parts, _ := p.parens()
	e.addIndex(constraint, parts, false)
}

// maxOtherIndexes bounds Keys.Others, which only grows. Beyond it the keys
// become unknown and are looked up when needed.
const maxOtherIndexes = 256

// newKeys returns the keys after the statement, or nil if they are uncertain.
// The table must already have its new columns.
func (e *editor) newKeys() *Keys {
	old := e.table.Keys
	if old == nil || old.Unproven {
		return nil
	}
	keys := &Keys{Unordered: old.Unordered, Others: slices.Concat(old.Others, e.indexes.others)}
	for _, r := range e.indexes.renamed {
		keys.Others = append(keys.Others, r.to)
	}
	slices.Sort(keys.Others)
	if keys.Others = slices.Compact(keys.Others); len(keys.Others) > maxOtherIndexes {
		return nil
	}
	for _, k := range old.Unique {
		k, ok := e.alterKey(k)
		if !ok {
			return nil
		}
		if len(k.Parts) > 0 {
			keys.Unique = append(keys.Unique, k)
		}
	}
	for _, k := range e.indexes.added {
		name := cmp.Or(k.Name, k.Parts[0].Column)
		if e.indexes.conditional && (old.has(name) || old.mayHave(name) || keys.has(name)) {
			return nil
		}
		if k.Name == "" {
			k.Name, k.Unsure = name, keys.mayHave(name)
			for i := 2; !k.Unsure && keys.has(k.Name); i++ {
				e.p.budget.spend(len(keys.Unique))
				k.Name = fmt.Sprintf("%s_%d", name, i)
			}
		}
		keys.Unique = append(keys.Unique, k)
	}
	for _, k := range keys.Unique {
		if !e.table.normalize(k.Parts) {
			return nil
		}
		// Servers differ in whether they rank a key before or after a new primary
		// key makes its columns NOT NULL.
		if len(e.pk) > 0 && slices.ContainsFunc(k.Parts, func(p KeyPart) bool { return e.table.Columns[e.table.find(p.Column)].Key > 0 }) {
			keys.Unordered = true
		}
	}
	keys.Unordered = keys.Unordered && len(keys.Unique) > 1
	slices.SortStableFunc(keys.Unique, func(a, b UniqueKey) int { return e.table.rank(a) - e.table.rank(b) })
	return keys
}

// alterKey returns an existing key after the statement. A dropped key has no parts.
func (e *editor) alterKey(old UniqueKey) (k UniqueKey, ok bool) {
	matches := func(name string) bool {
		return strings.EqualFold(name, old.Name) || old.Unsure && sameStem(name, old.Name)
	}
	if slices.ContainsFunc(e.indexes.dropped, matches) {
		return k, !old.Unsure
	}
	k.Name, k.Unsure, k.Hash = old.Name, old.Unsure, old.Hash
	for _, r := range e.indexes.renamed {
		if matches(r.from) {
			if old.Unsure {
				return k, false
			}
			k.Name = r.to
		}
	}
	for _, part := range old.Parts {
		if name := e.newName(part.Column); name != "" {
			k.Parts = append(k.Parts, KeyPart{name, part.Prefix})
		} else if e.assignsName(part.Column) {
			return k, false // the part may pass to the new column of that name
		}
	}
	return k, true
}

func (k *Keys) has(name string) bool {
	return strings.EqualFold(name, "PRIMARY") || slices.ContainsFunc(k.Unique, func(u UniqueKey) bool { return strings.EqualFold(u.Name, name) })
}

// mayHave reports whether an index whose name is not tracked exactly could be
// called name, with or without a number.
func (k *Keys) mayHave(name string) bool {
	return slices.ContainsFunc(k.Others, func(o string) bool { return sameStem(o, name) }) ||
		slices.ContainsFunc(k.Unique, func(u UniqueKey) bool { return u.Unsure && sameStem(u.Name, name) })
}

var numberSuffix = regexp.MustCompile(`(_[0-9]+)+$`)

func sameStem(a, b string) bool {
	return strings.EqualFold(numberSuffix.ReplaceAllString(a, ""), numberSuffix.ReplaceAllString(b, ""))
}

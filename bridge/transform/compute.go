package transform

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"

	"github.com/binlogmq/binlogmq/event"
)

// expression is one entry of compute.
type expression struct {
	*filterRule // has the text as its Where
	name        string
	compatible  bool
}

func (r *columnRule) compileExpressions() error {
	for _, name := range slices.Sorted(maps.Keys(r.Compute)) {
		x := expression{&filterRule{Where: r.Compute[name], IfExists: r.IfExists, entry: r.entry, field: "compute." + name}, name, r.Compatible}
		if err := x.compile(); err != nil {
			return err
		}
		r.expressions = append(r.expressions, x)
	}
	return nil
}

// computedSource is the source index of a computed column.
const computedSource = -1

// computed is an expression bound to a table.
type computed struct {
	*condition
	name     string
	column   event.Column // of the result
	inputs   []int        // source columns
	replaces int          // a source column, or -1
	index    int          // in the projection

	form        form
	formula     formula // may be nil; see generalForm
	constant    []byte  // the raw result; see constantForm
	handlesNull bool    // the expression mentions null, so it decides what a NULL gives
}

// form says how a result is found. Only generalForm runs CEL, which allocates, for each row
// that its formula leaves open.
type form uint8

const (
	generalForm  form = iota
	constantForm      // no column, and not NULL
	copyForm          // only a column, which keeps its type
	textForm          // string() of a column
)

// bindExpression adds an expression's result to s, unless the table goes without it.
func (p *Program) bindExpression(s *reshaping, x expression, t *event.Table, key []int, selectors []selector) error {
	replaces := x.replaced(t)
	var how treatment
	if replaces >= 0 {
		how = treatmentOf(t.Columns[replaces].Name, selectors)
	}
	if how.action >= omitted {
		return nil
	}
	if slices.Contains(key, replaces) || slices.Contains(t.WithUniqueKey().Key, replaces) {
		return x.errorf(x.field, "column %q is part of the key", x.name).WithFix("give the result another name")
	}
	for _, name := range x.columns {
		switch {
		case FollowColumn(t, name) >= 0:
		case p.destinationRemoves(t, name) && (x.IfExists || !p.capture.applied.hidesByName(t, name)):
			s.remove(t, replaces)
			return nil
		default:
			return x.missingColumn(x.field, name, t, "correct the name, or put text in quotes; if some tables or older rows lack the column, set if_exists: true")
		}
	}
	bound, err := x.check(t)
	if err != nil {
		return err
	}
	c := &computed{condition: bound, name: x.name, replaces: replaces}
	switch readable, err := p.bindInputs(c, t, selectors); {
	case err != nil, how.action != included: // a mask or a hash of the column wins
		return err
	case !readable:
		s.remove(t, replaces)
		return nil
	}
	if err := c.describe(t); err != nil {
		return err
	}
	if x.compatible && c.differsFromCast(t) {
		return x.errorf(x.field, "Connect's Cast writes another text for the type %s", t.Columns[replaces].SQLType).
			WithFixf("if consumers accept the text of SELECT, write \"%s + ''\"", x.Where)
	}
	s.add(c, t)
	return nil
}

// replaced returns the column that the result replaces, or -1. After RENAME COLUMN total TO cents,
// {total: "total * 2"} replaces cents, whereas {total: "cents / 100"} adds a column.
func (x expression) replaced(t *event.Table) int {
	i := FollowColumn(t, x.name)
	if i >= 0 && FindColumn(t, x.name) < 0 && slices.Contains(x.columns, strings.ToLower(t.Columns[i].Name)) {
		return -1
	}
	return i
}

// bindInputs reports whether the result may be published (I16: no hidden value appears under another name).
// A file that both hides and reads a column is refused. If only a migration, an original's rule
// or the newer settings of a replay hide it, the result is removed like a generated column.
func (p *Program) bindInputs(c *computed, t *event.Table, selectors []selector) (readable bool, err error) {
	readable = true
	for _, v := range c.variables {
		if v.constant != nil {
			continue
		}
		c.inputs = append(c.inputs, v.column)
		input := &t.Columns[v.column]
		switch {
		case input.Virtual == event.VirtualUnsaved:
			readable = false
		case treatmentOf(input.Name, selectors).action == included, p.keepsResult(t, c.name):
		case p.replayed == nil && c.rule.matches(t) && p.hidesByName(t, v.spelled):
			return false, c.rule.errorf(c.rule.field, "the expression reads the hidden column %q", v.spelled).
				WithFixf("if the result may be published, add keep: [%s]", c.name)
		default:
			readable = false
		}
	}
	return readable, nil
}

// hidesByName reports whether the table's own rules hide a column of that name, whatever its lineage is.
func (p *Program) hidesByName(t *event.Table, column string) bool {
	return p.namedTreatment(event.TableOf(t.Ref()), column).action != included
}

// keepsResult is stricter than keeps: an include names a source column, not what replaces it.
func (p *Program) keepsResult(t *event.Table, name string) bool {
	return slices.ContainsFunc(slices.Concat(p.rulesOf(t)), func(r *columnRule) bool {
		return slices.ContainsFunc(r.kept[:len(r.Keep)], func(pattern *regexp.Regexp) bool { return pattern.MatchString(name) })
	})
}

// Limits of MySQL's DECIMAL, and the digits of its widest integer.
const (
	maxPrecision  = 65
	maxScale      = 30
	integerDigits = 20
)

// resultColumns has the column for each type of result except decimal. Debezium writes a BIT(1) as a boolean.
var resultColumns = map[types.Kind]event.Column{
	types.IntKind:    {Type: event.TypeLongLong},
	types.UintKind:   {Type: event.TypeLongLong, Unsigned: true},
	types.DoubleKind: {Type: event.TypeDouble, Meta: 8},
	types.BoolKind:   {Type: event.TypeBit, Meta: 1},
	types.StringKind: {Type: event.TypeBlob, Meta: 4, Charset: "utf8mb4"},
	types.BytesKind:  {Type: event.TypeBlob, Meta: 4, Charset: "binary"},
}

// describe finds the column and the form of the result.
func (c *computed) describe(t *event.Table) error {
	root := c.tree.Expr()
	typ := c.tree.GetType(root.ID())
	column, known := resultColumns[typ.Kind()]
	switch {
	case root.Kind() == ast.IdentKind:
		c.form = copyForm
		column = t.Columns[c.inputs[0]]
		column.InKey = false
	case typ.TypeName() == decimalType.TypeName():
		whole, scale := c.digits(t, root)
		scale = min(scale, maxScale)
		column = event.Column{Type: event.TypeNewDecimal, Meta: uint16(min(max(whole+scale, 1), maxPrecision)<<8 | scale)}
	case !known:
		return c.rule.errorf(c.rule.field, "the result has no column type").WithFix("write a value of one type, and put null last in a conditional")
	case c.isTextOfColumn():
		input := &t.Columns[c.inputs[0]]
		if !hasClass(input, event.ClassFloat, event.ClassDouble, event.ClassYear) && typeOf(input) != types.BytesType {
			c.form = textForm // for the others, CEL's text is not that of SELECT
		}
	}
	ast.PostOrderVisit(root, ast.NewExprVisitor(func(e ast.Expr) { c.handlesNull = c.handlesNull || e.AsLiteral() == types.NullValue }))
	column.Name = c.name
	// Schema registries accept an added field only if it is optional.
	column.Nullable = c.replaces < 0 || c.form == copyForm || c.handlesNull
	for _, i := range c.inputs {
		column.Nullable = column.Nullable || t.Columns[i].Nullable
		column.Virtual = max(column.Virtual, t.Columns[i].Virtual)
	}
	result := event.Table{ServerVersion: t.ServerVersion, Columns: []event.Column{column}}
	if err := result.Compile(); err != nil {
		return err
	}
	c.column = result.Columns[0]
	if c.form == generalForm && len(c.inputs) > 0 {
		c.formula = c.formulaOf(root)
	}
	return c.evaluateConstants(t)
}

// evaluateConstants finds a result that needs no row, or else the default, which Connect's Cast also converts.
func (c *computed) evaluateConstants(t *event.Table) error {
	defaults := make([]event.Value, len(t.Columns))
	for _, i := range c.inputs {
		d := t.Columns[i].Default
		if d == nil || d.Now || c.form == copyForm {
			return nil
		}
		defaults[i] = d.Value
	}
	v, err := c.value(&event.Row{Op: event.Insert, After: defaults}, &c.column, new(Buffer))
	switch {
	case len(c.inputs) == 0 && err != nil:
		return err
	case err != nil || v.IsNull(): // no row may ever have the defaults
	case len(c.inputs) == 0:
		c.form = constantForm
		c.constant = v.Raw()
	case c.replaces >= 0:
		c.column.Default = &event.Default{Value: v}
	}
	return nil
}

func (c *computed) isTextOfColumn() bool {
	call := c.tree.Expr().AsCall()
	return call.FunctionName() == "string" && call.Args()[0].Kind() == ast.IdentKind
}

// differsFromCast reports whether this may be a migrated Cast to string, of a type whose text differs in Connect.
// That writes a date as a number, bytes in base64, 1.0 for a float, and 0E-7 for a decimal.
func (c *computed) differsFromCast(t *event.Table) bool {
	const plainScale = 6
	if !c.isTextOfColumn() || c.inputs[0] != c.replaces {
		return false
	}
	source := &t.Columns[c.replaces]
	if source.Class == event.ClassDecimal {
		return source.Meta&0xff > plainScale
	}
	return !hasClass(source, event.ClassInt, event.ClassUint, event.ClassYear, event.ClassChar, event.ClassText, event.ClassEnum, event.ClassSet, event.ClassJSON)
}

// digits returns how many digits a decimal operand can have before and after its point.
func (c *computed) digits(t *event.Table, e ast.Expr) (whole, scale int) {
	switch c.tree.GetType(e.ID()).Kind() {
	case types.BoolKind:
		return 0, 0
	case types.StringKind:
		return maxPrecision - maxScale, maxScale
	case types.IntKind, types.UintKind:
		return integerDigits, 0
	}
	for _, v := range c.variables {
		if v.name != e.AsIdent() {
			continue
		}
		if x, ok := v.constant.(exact); ok {
			before, after, _ := strings.Cut(x.text(), ".")
			return len(before), len(after)
		}
		meta := int(t.Columns[v.column].Meta)
		return meta>>8 - meta&0xff, meta & 0xff
	}
	operator := e.AsCall().FunctionName()
	for _, operand := range e.AsCall().Args() {
		w, s := c.digits(t, operand)
		if operator == operators.Multiply {
			whole += w
			scale += s
		} else {
			whole = max(whole, w)
			scale = max(scale, s)
		}
	}
	if operator == operators.Add || operator == operators.Subtract {
		whole++
	}
	return whole, scale
}

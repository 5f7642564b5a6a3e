package migrate

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// option is one setting of the original tool.
type option struct {
	Finding
	key   string // without a wrapper's prefix; unlike Option, it may contain a salt
	value string
	index int    // in the report, from 1; 0 for a default, which is not reported
	hides string // the tables or columns that it keeps out of messages; see markHiding
}

var saltInKey = regexp.MustCompile(`(?is)(\.salt\.).*`)

func newOption(key, value string) *option {
	key = strings.TrimSpace(key)
	return &option{Option: saltInKey.ReplaceAllString(key, "${1}***"), key: key, value: strings.TrimSpace(value)}
}

// resolve records an outcome, unless the option is already rejected or ignored.
func (o *option) resolve(status Status, detail string) {
	if !o.Fatal && o.Status != Ignored {
		o.Status, o.Detail = status, detail
	}
}

// reject makes the translation fail because of o.
func (o *option) reject(reason string) {
	o.resolve(Unsupported, reason)
	o.Fatal = true
}

// rejectClass rejects a Java class, which may only be a wrapper of a known one.
func (o *option) rejectClass(reason, known string) {
	o.reject(reason + "; if the class only delegates to " + simpleName(known) + ", pass --set " + errcode.ShellWord(o.Option+"="+known))
}

// or returns the value, or fallback if the option is not set.
func (o *option) or(fallback string) string { return cmp.Or(o.value, fallback) }

// choice returns the value in lower case. The first choice is the default.
func (o *option) choice(choices ...string) string {
	value := strings.ToLower(o.or(choices[0]))
	if !slices.Contains(choices, value) {
		o.reject("the supported values are " + strings.Join(choices, ", "))
		return choices[0]
	}
	return value
}

func (o *option) boolean(fallback bool) bool {
	return o.choice(strconv.FormatBool(fallback), strconv.FormatBool(!fallback)) == "true"
}

// number returns 0 if the option is not set.
func (o *option) number() int64 {
	n, err := strconv.ParseInt(o.or("0"), 10, 64)
	if err != nil {
		o.reject("expected an integer")
	}
	return n
}

// list splits the value at any of the separators.
func (o *option) list(separators string) []string { return splitAny(o.value, separators) }

func splitAny(text, separators string) (items []string) {
	for item := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(separators, r) }) {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// optionFile holds the options of one file.
type optionFile struct {
	name    string
	options []*option
}

func (f optionFile) has(patterns string) bool {
	keys := keyPatterns(patterns)
	return slices.ContainsFunc(f.options, func(o *option) bool { return keys.MatchString(o.key) })
}

// keyPatterns compiles space-separated option names, in which * is a wildcard.
func keyPatterns(patterns string) *regexp.Regexp {
	quoted := strings.Fields(regexp.QuoteMeta(strings.ToValidUTF8(patterns, "?")))
	return regexp.MustCompile(`(?s)^(?:` + strings.ReplaceAll(strings.Join(quoted, "|"), `\*`, ".*") + `)$`)
}

// use puts the files' options into effect. Later files override earlier ones.
func (t *translator) use(files ...optionFile) {
	t.options = map[string]*option{}
	for _, f := range files {
		for _, o := range f.options {
			if o.Status == Ignored {
				continue
			}
			if old := t.options[o.key]; old != nil && old.Status == "" {
				old.resolve(Unnecessary, "overridden")
			}
			t.options[o.key] = o
		}
	}
	t.spend(len(t.options) * stepsPerMatch)
	t.active = slices.SortedFunc(maps.Values(t.options), func(a, b *option) int { return a.index - b.index })
}

// peek returns the first of the keys that has a value, or an empty option.
func (t *translator) peek(keys ...string) *option {
	for _, key := range keys {
		if o := t.options[key]; o != nil && o.value != "" {
			return o
		}
	}
	return &option{}
}

// mentions reports whether the input has the option, even if it is empty or ignored.
func (t *translator) mentions(key string) bool {
	return slices.ContainsFunc(t.all, func(o *option) bool { return o.key == key })
}

// takeRaw is peek for an option that is mapped to target.
func (t *translator) takeRaw(target string, keys ...string) *option {
	first := t.peek(keys...)
	first.resolve(Mapped, target)
	for _, key := range keys {
		if o := t.peek(key); o.Status == "" {
			o.resolve(Unnecessary, "superseded by "+first.Option)
		}
	}
	return first
}

// take is takeRaw for an option whose value must be known now.
func (t *translator) take(target string, keys ...string) *option {
	o := t.takeRaw(target, keys...)
	if placeholder.MatchString(o.value) {
		o.reject("contains a placeholder; pass the actual value with --set")
	}
	return o
}

// pending returns the matching options that have a value but no outcome yet.
func (t *translator) pending(patterns string) (found []*option) {
	if !t.spend(len(t.active) + stepsPerPattern) {
		return nil
	}
	keys := keyPatterns(patterns)
	prefix := sharedPrefix(patterns) // it rules out the options of other transforms much faster
	for _, o := range t.active {
		open := o.Status == "" && o.value != "" && t.spend(stepsPerMatch)
		if open && strings.HasPrefix(o.key, prefix) && t.options[o.key] == o && keys.MatchString(o.key) {
			found = append(found, o)
		}
	}
	return found
}

// sharedPrefix returns a text with which every key that matches the patterns starts.
func sharedPrefix(patterns string) string {
	prefix, _, _ := strings.Cut(patterns, "*")
	for pattern := range strings.FieldsSeq(patterns) {
		for !strings.HasPrefix(pattern, prefix) {
			prefix = prefix[:min(len(prefix)-1, len(pattern))]
		}
	}
	return prefix
}

// verdict is the outcome for a group of options that are not mapped.
type verdict struct {
	keys   string // see keyPatterns
	status Status
	detail string
	fatal  bool
	unless string // a value that matches binlogmq's behavior
}

func unnecessary(keys, reason string) verdict {
	return verdict{keys: keys, status: Unnecessary, detail: reason}
}

// dropped is for unsupported options that do not change row messages.
func dropped(keys, advice string) verdict {
	return verdict{keys: keys, status: Unsupported, detail: advice}
}

func droppedUnless(value, keys, advice string) verdict {
	return verdict{keys: keys, status: Unsupported, detail: advice, unless: value}
}

func rejected(keys, reason string) verdict { return verdict{keys: keys, detail: reason, fatal: true} }

func rejectedUnless(value, keys string) verdict {
	return verdict{keys: keys, detail: "only " + value + " is supported", fatal: true, unless: value}
}

// apply gives each pending option the first verdict that matches it.
func (t *translator) apply(verdicts ...verdict) {
	for _, v := range verdicts {
		for _, o := range t.pending(v.keys) {
			switch {
			case strings.EqualFold(o.value, v.unless):
				o.resolve(Unnecessary, "binlogmq always works this way")
			case v.fatal:
				o.reject(v.detail)
			default:
				o.resolve(v.status, v.detail)
			}
		}
	}
}

// finish resolves the remaining options. The originals ignore unknown options,
// and real files have many. Only those that look as if a newer version could
// use them to change messages are errors.
func (t *translator) finish(messageKeys string) {
	t.apply(rejected(messageKeys, "unknown option that may change messages"), dropped("*", "unknown option, left out"))
	for _, o := range t.options {
		if o.Status == "" {
			o.resolve(Unnecessary, "empty")
		}
	}
}

// Reasons that apply to all tools.
const (
	reasonTuning   = "binlogmq has its own batching, timeouts and retries"
	reasonState    = "binlogmq keeps positions and schema history in meta"
	reasonServerID = "binlogmq derives its own replica ID"
	reasonUnused   = "not used in this configuration"
	adviceMetrics  = "admin.listen serves health checks and Prometheus metrics"
	adviceErrors   = "binlogmq stops instead of skipping; see on_table_error and oversize"
)

// lingerVerdict leaves linger out of the configuration, because its default suits most pipelines.
var lingerVerdict = unnecessary("*linger.ms canal.mq.lingerMs *.batchingMaxPublishDelay*", "binlogmq batches as it reads; to change how long it waits, set the pipeline's linger")

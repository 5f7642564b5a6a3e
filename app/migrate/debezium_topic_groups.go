package migrate

import (
	"errors"
	"regexp"
	"slices"
	"strings"
)

const topicCreation = "topic.creation."

// translateTopicCreation maps Connect's topic creation groups.
//
// A group of Connect inherits the default group's partitions and replicas, but not its other settings.
// One of ours inherits all of kafka.topics. So those settings become a last group, which matches every topic.
func (d *debezium) translateTopicCreation(kafka *section) {
	const target = "kafka.topics.groups"
	var groups []*section
	for _, name := range unique(d.take(target, topicCreation+"groups").list(",")) {
		if name == "default" || !topicShape.MatchString(name) { // the name becomes part of a pattern of options
			continue
		}
		if match := d.topicPatterns(name); match != nil {
			groups = append(groups, d.addTopicSettings(new(section).set("match", match), target, name))
		}
	}
	d.apply(unnecessary(topicCreation+"default.include "+topicCreation+"default.exclude", "Connect ignores it for the default group"))
	topics := d.addTopicSettings(new(section), "kafka.topics", "default")
	if len(groups) > 0 && topics.has("configs") {
		groups = append(groups, new(section).set("match", []string{"*"}).set("configs", topics.remove("configs")))
	}
	if len(groups) > 0 {
		topics.set("groups", groups)
	}
	if len(topics.keys) > 0 {
		kafka.set("topics", topics)
	}
}

// addTopicSettings adds those of a group to settings, and returns that.
func (d *debezium) addTopicSettings(settings *section, target, group string) *section {
	prefix := topicCreation + group + "."
	for _, o := range d.pending(prefix + "*") {
		switch name := strings.TrimPrefix(d.take(target, o.key).key, prefix); name {
		case "partitions", "replication.factor":
			settings.set(strings.ReplaceAll(name, ".", "_"), max(o.number(), 0))
			if o.number() < 0 && group != "default" {
				d.warn("%s: the group gets the default group's value instead of the broker's", o.Option)
			}
		default:
			settings.child("configs").set(name, o.value)
		}
	}
	return settings
}

var (
	// topicShape matches the shapes that a Kafka topic can have.
	topicShape = regexp.MustCompile(`^[\w.` + anyOne + anyRun + anyFilled + `-]+$`)
	// Unlike a table's name, a topic's has no parts, so its dots need no escape.
	topicGlob = strings.NewReplacer(anyOne, "?", anyRun, "*", anyFilled, "?*")
)

// topicPatterns returns nil for a group that has no topics, or no form with wildcards. The latter does
// not fail the translation, because a group changes neither messages nor existing topics.
func (d *debezium) topicPatterns(group string) (match []string) {
	for _, list := range []struct{ key, mark string }{{".include", ""}, {".exclude", "!"}} {
		o := d.take("kafka.topics.groups", topicCreation+group+list.key)
		for _, expr := range o.list(",") {
			if !d.spend(stepsPerExpansion + stepsPerMatch*len(expr)) {
				return nil
			}
			shapes, err := expand(expr, d.in.Widen)
			if err == nil && ignoresCase(expr) {
				err = errors.New("ignores case; list the spellings with --set")
			}
			if err != nil {
				o.resolve(Unsupported, "the group is left out, because "+expr+" "+err.Error())
				return nil
			}
			for _, shape := range slices.DeleteFunc(shapes, func(s string) bool { return !topicShape.MatchString(s) }) {
				match = append(match, list.mark+topicGlob.Replace(shape))
			}
		}
		if match == nil {
			return nil
		}
	}
	return unique(match)
}

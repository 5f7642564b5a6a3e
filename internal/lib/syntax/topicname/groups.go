package topicname

import "regexp"

// A reference has one digit, so $1_x means the same as in Java.
var groupReference = regexp.MustCompile(`\$\d`)

// Regex compiles an expression that must match a whole name. It returns nil for "".
func Regex(text string) (*regexp.Regexp, error) {
	if _, err := regexp.Compile(text); err != nil || text == "" {
		return nil, err
	}
	return regexp.Compile("^(?:" + text + ")$")
}

// ReplaceGroups expands $0 to $9. References to missing groups stay as they are.
func ReplaceGroups(template string, groups []string) string {
	return groupReference.ReplaceAllStringFunc(template, func(reference string) string {
		if i := int(reference[1] - '0'); i < len(groups) {
			return groups[i]
		}
		return reference
	})
}

// MissingGroup returns a reference in template that regex, which may be nil,
// does not define, or "".
func MissingGroup(template string, regex *regexp.Regexp) string {
	for _, reference := range groupReference.FindAllString(template, -1) {
		if regex == nil || int(reference[1]-'0') > regex.NumSubexp() {
			return reference
		}
	}
	return ""
}

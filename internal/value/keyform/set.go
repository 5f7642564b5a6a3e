package keyform

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
)

// Limits that keep a Set small enough to save with every cursor.
const (
	MaxNames     = 20_000
	MaxPerName   = 16
	maxCurrent   = 10_000
	maxFormBytes = 256 << 10 // of all forms
)

// Set holds the forms of a sink's tables. Its JSON is stored. Tables share equal
// forms, and names are hashed to save space. The zero value is empty.
type Set struct {
	Forms  []json.RawMessage `json:"forms,omitempty"`
	ByName map[string][]int  `json:"by_name,omitempty"` // indexes into Forms

	// Current has the position in ByName of the form in use, unless that is the last.
	Current map[string]int `json:"current,omitempty"`

	// Unrecorded has the topics that held messages before forms were saved.
	Unrecorded []string `json:"unrecorded,omitempty"`

	changed func(key string) // set during Watch
}

// Watch returns use(s), and reports each key of ByName or Current that it changes.
func (s *Set) Watch(use func(*Set) bool, changed func(key string)) bool {
	s.changed = changed
	defer func() { s.changed = nil }()
	return use(s)
}

func (s *Set) report(key string) {
	if s.changed != nil {
		s.changed(key)
	}
}

func short(name string) string {
	sum := sha256.Sum256([]byte(name))
	return base64.RawURLEncoding.EncodeToString(sum[:6])
}

// Upgraded returns the set of a sink that has used topics without saving forms.
func Upgraded(topics []string) (s Set) {
	for _, topic := range topics {
		s.Unrecorded = append(s.Unrecorded, short(topic))
	}
	slices.Sort(s.Unrecorded)
	return s
}

// IsUnrecorded reports whether a topic may hold keys whose form is not saved.
func (s *Set) IsUnrecorded(topic string) bool {
	_, found := slices.BinarySearch(s.Unrecorded, short(topic))
	return found
}

// Get returns the forms that are saved under a name, oldest first.
func (s *Set) Get(name string) (forms []Form) {
	for _, i := range s.ByName[short(name)] {
		var f Form
		if i >= 0 && i < len(s.Forms) && json.Unmarshal(s.Forms[i], &f) == nil {
			forms = append(forms, f)
		}
	}
	return forms
}

// Add appends a form to those of a name. It returns false at a limit.
func (s *Set) Add(name string, f Form) bool {
	name = short(name)
	list := s.ByName[name]
	if len(list) >= MaxPerName || len(list) == 0 && len(s.ByName) >= MaxNames {
		return false
	}
	text := f.encode()
	i := slices.IndexFunc(s.Forms, func(other json.RawMessage) bool { return bytes.Equal(other, text) })
	if i < 0 {
		size := len(text)
		for _, other := range s.Forms {
			size += len(other)
		}
		if size > maxFormBytes {
			return false
		}
		i, s.Forms = len(s.Forms), append(slices.Clip(s.Forms), text)
	}
	if s.ByName == nil {
		s.ByName = map[string][]int{}
	}
	s.ByName[name] = append(slices.Clip(list), i)
	s.report(name)
	return true
}

// Clone returns a set that can be changed independently.
func (s Set) Clone() Set {
	s.ByName, s.Current = maps.Clone(s.ByName), maps.Clone(s.Current)
	s.changed = nil
	return s
}

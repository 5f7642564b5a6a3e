package keyform

// Values of Set.Current that are no positions.
const (
	noKey      = -1
	unknownKey = -2
)

// Has reports whether anything is saved under a name.
func (s *Set) Has(name string) bool {
	_, ok := s.Current[short(name)]
	return ok || len(s.ByName[short(name)]) > 0
}

// CurrentForm returns the form of a name's latest rows. It has no columns if they had no key.
func (s *Set) CurrentForm(name string) (f Form, known bool) {
	at, forms := s.current(short(name)), s.Get(name)
	if at < 0 || at >= len(forms) {
		return Form{}, at == noKey
	}
	return forms[at], true
}

// SetCurrent sets the result of CurrentForm, which is unknown if f has columns and was
// not added. It reports whether the set changed.
func (s *Set) SetCurrent(name string, f Form) bool {
	if len(f.Columns) == 0 {
		return s.setCurrent(short(name), noKey)
	}
	if at := Index(s.Get(name), f); at >= 0 {
		return s.setCurrent(short(name), at)
	}
	return s.ForgetCurrent(name)
}

// ForgetCurrent makes the current form unknown, and reports whether the set changed.
func (s *Set) ForgetCurrent(name string) bool { return s.setCurrent(short(name), unknownKey) }

func (s *Set) current(hash string) int {
	if at, ok := s.Current[hash]; ok {
		return at
	}
	return s.newest(hash)
}

func (s *Set) newest(hash string) int {
	if n := len(s.ByName[hash]); n > 0 {
		return n - 1
	}
	return unknownKey
}

func (s *Set) setCurrent(hash string, at int) bool {
	_, listed := s.Current[hash]
	switch {
	case at == s.current(hash), !listed && len(s.Current) >= maxCurrent:
		return false
	case at >= 0 && at == s.newest(hash):
		delete(s.Current, hash)
	case s.Current == nil:
		s.Current = map[string]int{hash: at}
	default:
		s.Current[hash] = at
	}
	s.report(hash)
	return true
}

package bridge

// Restore parses s.Recipe or s.LastRecipe, and gives it the meaning that it had for the sink.
func (s *State) Restore(saved []byte) (*Recipe, error) {
	r, err := ParseRecipe(saved)
	switch {
	case err != nil:
	case !s.RemovesGenerated:
		r.Rules = r.Rules.Earlier()
	case !s.RemovesDerived:
		r.Rules = r.Rules.WithoutDerived()
	}
	return r, err
}

// adoptKeep lets a sink of release 0.9 continue its epoch if the only new column rules keep
// generated columns, which it has published anyway. s may be nil.
func (s *State) adoptKeep(current *Recipe) {
	if s == nil {
		return
	}
	saved, err := s.Restore(s.Recipe)
	if err != nil || !saved.Rules.IsEarlier() || saved.fingerprint() != s.Fingerprint {
		return
	}
	kept, plain := *saved, *saved
	kept.Rules.Columns, kept.Rules.Captured = current.Rules.Columns, current.Rules.Captured
	plain.Rules = kept.Rules.WithoutKeep()
	if plain.fingerprint() != s.Fingerprint {
		return
	}
	if s.Settings == s.Fingerprint {
		s.Settings = kept.fingerprint()
	}
	s.Fingerprint = kept.fingerprint()
	s.Recipe = kept.encode()
}

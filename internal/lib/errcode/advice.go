package errcode

// Advice completes the fix of a stop with the step that ends it.
type Advice struct {
	Action   string // such as "skip the transaction"
	Command  string
	Fallback bool // it applies if the error's own fix is impossible, not after that fix
}

// Advise adds advice to an error, in place of any that it has.
func Advise(err error, advice Advice) error {
	return &Message{Err: WithoutAdvice(err), Fix: advice.Action, Command: advice.Command, fallback: advice.Fallback}
}

// Apply adds the advice to the text of a saved failure, or of another process's error.
func (a Advice) Apply(text string) string { return Advise(Parse(text), a).Error() }

// WithoutAdvice undoes Advise.
func WithoutAdvice(err error) error {
	if m, ok := err.(*Message); ok && m.Command != "" && m.Err != nil {
		return m.Err
	}
	return err
}

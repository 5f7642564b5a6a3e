package userfile

import "github.com/binlogmq/binlogmq/internal/lib/errcode"

// maxValues bounds the memory of a parser, which needs several hundred bytes
// for a value that can be written in two.
const maxValues = 500_000

// CheckValues refuses YAML, JSON or properties text with too many values, before
// it is parsed. It estimates their number from the punctuation. Errors call the
// text name.
func CheckValues(name, text string) error {
	halves, previous := 0, rune(0)
	for _, r := range text {
		switch r {
		case ',', ':', '[', '{', '?':
			halves += 2
		case '!':
			halves++
		case '\n', '\r', '\u0085', '\u2028', '\u2029':
			if previous != '\r' || r != '\n' {
				halves++
			}
			fallthrough
		case ' ', '\t':
			if previous == '-' { // a list entry
				halves += 2
			}
		}
		previous = r
	}
	if halves > 2*maxValues {
		return errcode.ConfigFileTooLarge.Errorf("%s exceeds the limit of about %d values and lines", name, maxValues).
			WithFix("check that this is the right file, or split it")
	}
	return nil
}

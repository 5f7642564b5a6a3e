package sqlvalue

import (
	"fmt"
	"strconv"

	"github.com/binlogmq/binlogmq/event"
)

// Samples is the number of texts that [Sample] has for a column.
const Samples = 10

// Sample returns the text of an arbitrary value that a [Plain] column can hold,
// unless it is JSON, a vector or a geometry. n is less than Samples.
func Sample(c *event.Column, n int) []byte {
	switch c.Class {
	case event.ClassDecimal:
		if c.Meta>>8 == c.Meta&0xff {
			return fmt.Appendf(nil, "0.%d", n)
		}
	case event.ClassBit:
		n %= 2
	case event.ClassYear:
		n += 2000
	case event.ClassDate, event.ClassDatetime, event.ClassTimestamp:
		return fmt.Appendf(nil, "200%d-02-03", n)
	case event.ClassTime:
		return fmt.Appendf(nil, "0%d:02:03", n)
	case event.ClassEnum, event.ClassSet:
		if len(c.Members) == 0 {
			return nil
		}
		return []byte(c.Members[n*(len(c.Members)-1)/(Samples-1)])
	case event.ClassUUID:
		return fmt.Appendf(nil, "%08d-0000-0000-0000-000000000000", n)
	case event.ClassINET4:
		return fmt.Appendf(nil, "192.0.2.%d", n)
	case event.ClassINET6:
		return fmt.Appendf(nil, "2001:db8::%d", n+1)
	}
	return strconv.AppendInt(nil, int64(n), 10)
}

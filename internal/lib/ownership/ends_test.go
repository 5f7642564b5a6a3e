package ownership

import "testing"

func TestShortfall(t *testing.T) {
	var c Confirmations
	expect := func(when string, want int64, ends ...int64) {
		t.Helper()
		if got := c.Of("t").Shortfall(ends); got != want {
			t.Errorf("%s: the shortfall is %d, want %d", when, got, want)
		}
	}
	c.Add("t", 0, 0, 10)
	c.Add("t", 1, 0, 10)
	expect("without a loss", 0, 10, 12)
	expect("with an unknown end", 0, -1, 10)
	expect("while another partition grows", 4, 6, 90)
	c.Add("t", 0, 6, 20)
	expect("after the lost offsets were reused", 4, 20, 90)
	c.Add("t", 0, Unordered, 15)
	expect("after a repeated confirmation", 4, 20, 90)
}

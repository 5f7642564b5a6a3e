//go:build !race

package jsonwrite

const growths = 1

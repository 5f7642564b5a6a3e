// Package jsonvalue writes values and rows as JSON for several codecs. A codec chooses
// each column's [Writer] once per table. An [Object] then decodes and encodes a row's
// values in one loop, which allocates only to grow the output buffer.
package jsonvalue

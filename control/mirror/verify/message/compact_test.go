package message

import (
	"encoding/base64"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

var compactSamples = []string{
	`{"id":7}`,
	`{"database":"shop","ts":-1.5e3,"commit":true,"data":{"id":1,"note":"a \"long\" text, with \\ and }: €ܢ","j":{"a": [1, "]"]}},"old":{}}`,
	`{"data":[{"id":"1","n":null}],"types":{"id":"int"},"names":["id"],"data":[{"a":""},{"b":2}],"sql":""}`,
}

func checkAgainstMembers(t *testing.T, r *objectReader, text []byte) {
	general := func(text []byte) (fields []Field, err error) {
		err = members(text, func(name, value []byte) { fields = append(fields, Field{Name: name, Value: value}) })
		return fields, err
	}
	got, err := r.read(nil, text)
	if want, wantErr := general(text); err != wantErr || !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: got %v (%v), want %v (%v)", text, got, err, want, wantErr)
	}
	for _, f := range got {
		if inner := r.membersOf(withoutArray(f.Value)); inner != nil {
			if want, err := general(withoutArray(f.Value)); err != nil || !reflect.DeepEqual(inner, want) {
				t.Fatalf("%s: got %v, want %v (%v)", f.Value, inner, want, err)
			}
		}
	}
}

func TestCompactObjectsEqualTheGeneralPath(t *testing.T) {
	const alphabet = "\"\"\\{}[],: 1x\x00\xa2\xdc"
	random, r := rand.New(rand.NewPCG(1, 2)), &objectReader{nested: []nestedObject{{name: "data"}}}
	for _, sample := range compactSamples {
		if _, end := compactObject(nil, []byte(sample), 0, r.nested); end != len(sample) {
			t.Errorf("not read in one pass: %s", sample)
		}
		for range 20000 {
			text := []byte(sample)
			for range random.IntN(4) {
				i := random.IntN(len(text))
				text = slices.Replace(text, i, i+random.IntN(2), []byte{alphabet[random.IntN(len(alphabet))]}[random.IntN(2):]...)
			}
			checkAgainstMembers(t, r, text)
		}
	}
}

func FuzzCompactObject(f *testing.F) {
	for _, sample := range compactSamples {
		f.Add([]byte(sample))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		checkAgainstMembers(t, &objectReader{nested: []nestedObject{{name: "data"}}}, text)
	})
}

func TestShortDecimalsEqualLongOnes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 20000 {
		short, scale := make([]byte, 1+random.IntN(8)), random.IntN(22)
		for i := range short {
			short[i] = []byte{0, 0x80, 0xff, byte(random.Uint32())}[random.IntN(4)]
		}
		long := append(slices.Repeat([]byte{byte(int8(short[0]) >> 7)}, 8), short...)
		got := must(unscale(base64.StdEncoding.AppendEncode(nil, short), scale))
		if want := must(unscale(base64.StdEncoding.AppendEncode(nil, long), scale)); string(got) != string(want) {
			t.Fatalf("%x at scale %d: got %s, want %s", short, scale, got, want)
		}
	}
}

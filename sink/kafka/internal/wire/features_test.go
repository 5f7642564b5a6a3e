package wire

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func FuzzMetadataLevel(f *testing.F) {
	res := kmsg.NewPtrApiVersionsResponse()
	res.Version = 3
	k := kmsg.NewApiVersionsResponseApiKey()
	k.MaxVersion = 5
	res.ApiKeys = append(res.ApiKeys, k, k)
	for _, name := range []string{"kraft.version", metadataFeature} {
		s := kmsg.NewApiVersionsResponseSupportedFeature()
		s.Name, s.MaxVersion = name, 33
		res.SupportedFeatures = append(res.SupportedFeatures, s)
	}
	whole := res.AppendTo(nil)
	if n, err := parseMetadataLevel(whole); n != 33 || err != nil {
		f.Fatalf("level %d, %v", n, err)
	}
	f.Add(whole)
	f.Fuzz(func(t *testing.T, b []byte) {
		parseMetadataLevel(b) //nolint:errcheck // must not panic
	})
}

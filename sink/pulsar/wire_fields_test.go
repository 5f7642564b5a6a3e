package pulsar

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// protocolName returns the name of a field or enum value, or "". pulsar-client-go registers PulsarApi.proto.
func protocolName(t *testing.T, parent string, number int) protoreflect.Name {
	found, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName("pulsar.proto." + parent))
	must(t, err)
	var member protoreflect.Descriptor
	switch d := found.(type) {
	case protoreflect.MessageDescriptor:
		member = d.Fields().ByNumber(protoreflect.FieldNumber(number))
	case protoreflect.EnumDescriptor:
		member = d.Values().ByNumber(protoreflect.EnumNumber(number))
	}
	if member == nil {
		return ""
	}
	return member.Name()
}

func TestWireFieldsMatchTheProtocol(t *testing.T) {
	source, err := os.ReadFile("wire/fields.go")
	must(t, err)
	groups := regexp.MustCompile(`// (?:Fields|Values) of ([\w.]+)\.\n((?:.+\n)+)`).FindAllStringSubmatch(string(source), -1)
	constant := regexp.MustCompile(`(\w+) += (\d+)`)
	checked := 0
	for _, group := range groups {
		for _, c := range constant.FindAllStringSubmatch(group[2], -1) {
			number, err := strconv.Atoi(c[2])
			must(t, err)
			name := protocolName(t, group[1], number)
			suffix := strings.ToLower(strings.ReplaceAll(string(name), "_", ""))
			if name == "" || !strings.HasSuffix(strings.ToLower(c[1]), suffix) {
				t.Errorf("%s is %d, which in %s is %q", c[1], number, group[1], name)
			}
			checked++
		}
	}
	if checked < 100 {
		t.Errorf("found only %d constants", checked)
	}
}

package deploy

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

// imageStages returns each stage's instructions in the Dockerfile, after those of the stages that
// it starts from. The last stage has no name.
func imageStages(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile("../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	from := regexp.MustCompile(`^FROM (?:--\S+ )?(\S+)(?: AS (\S+))?`)
	stages := map[string]string{}
	var name string
	for line := range strings.Lines(string(text)) {
		if match := from.FindStringSubmatch(line); match != nil {
			name = match[2]
			stages[name] = stages[match[1]]
		} else if !strings.HasPrefix(line, "#") {
			stages[name] += line
		}
	}
	return stages
}

func TestEveryImageHasTheLicenses(t *testing.T) {
	stages := imageStages(t)
	licenses := regexp.MustCompile(`(?m)^COPY .*\bLICENSE \S*THIRD_PARTY_LICENSES /usr/share/doc/binlogmq/$`)
	for _, name := range []string{"release", "compose", ""} {
		if !licenses.MatchString(stages[name]) {
			t.Errorf("the stage %q does not copy the licenses", name)
		}
	}
}

// goreleaser's build context has only the binary and extra_files.
func TestReleaseImageFindsItsFiles(t *testing.T) {
	var release struct {
		Dockers []struct {
			Goarch     string
			ExtraFiles []string `yaml:"extra_files"`
		}
	}
	text, err := os.ReadFile("../.goreleaser.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(text, &release); err != nil {
		t.Fatal(err)
	}
	stage := imageStages(t)["release"]
	if strings.Contains(stage, "--from=build") {
		t.Error("the release stage needs the build stage, which needs the source")
	}
	var copied []string
	for _, match := range regexp.MustCompile(`(?m)^COPY ([^-].*) \S+$`).FindAllStringSubmatch(stage, -1) {
		copied = append(copied, strings.Fields(match[1])...)
	}
	slices.Sort(copied)
	for _, image := range release.Dockers {
		context := append(image.ExtraFiles, "binlogmq")
		slices.Sort(context)
		if !slices.Equal(copied, context) {
			t.Errorf("%s: the release stage copies %v, but its context has %v", image.Goarch, copied, context)
		}
	}
}

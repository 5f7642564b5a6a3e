package factory

import "testing"

func TestANamespacesRetentionEndsAfterAllCompactions(t *testing.T) {
	warning, ok := TopicCommands(map[string][]string{"b": {"compact b", "end retention"}, "a": {"compact a", "end retention"}})
	if want := "compact a\ncompact b\nend retention"; !ok || warning.Fix != want {
		t.Errorf("got %q, want %q", warning.Fix, want)
	}
	if warning, ok := TopicCommands(nil); ok {
		t.Errorf("no topic needs a command, but got %v", warning)
	}
}

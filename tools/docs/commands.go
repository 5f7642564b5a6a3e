package main

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/binlogmq/binlogmq/app/cli"
)

// sharedFlagUses is the number of commands that must have a flag for the page to list it.
const sharedFlagUses = 5

type commandGroup struct {
	Name     string
	Commands []string
}

type commandFlag struct {
	Names []string
	Help  string
}

func commandsPage() (string, error) {
	root := cli.Commands()
	commands := runnable(root)
	var groups []commandGroup
	for _, group := range root.Groups() {
		var names []string
		for _, cmd := range commands {
			if cmd.GroupID == group.ID || cmd.Parent().GroupID == group.ID {
				names = append(names, strings.TrimPrefix(cmd.CommandPath(), "binlogmq "))
			}
		}
		groups = append(groups, commandGroup{group.ID, names})
	}
	return renderPage("commands", map[string]any{"Groups": groups, "Flags": sharedFlags(commands)})
}

// runnable returns the visible commands below parent. A group, such as cursor, is replaced by its members.
func runnable(parent *cobra.Command) (all []*cobra.Command) {
	for _, cmd := range parent.Commands() {
		if cmd.HasSubCommands() && cmd.Name() != "completion" {
			all = append(all, runnable(cmd)...)
		} else if cmd.IsAvailableCommand() {
			all = append(all, cmd)
		}
	}
	return all
}

func sharedFlags(commands []*cobra.Command) (flags []commandFlag) {
	uses := map[string]int{} // by help text, because a name can have another meaning in one command
	shared := map[string]*pflag.Flag{}
	for _, cmd := range commands {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			uses[f.Usage]++
			if uses[f.Usage] == sharedFlagUses {
				shared[f.Name] = f
			}
		})
	}
	for _, name := range slices.Sorted(maps.Keys(shared)) {
		value, help := pflag.UnquoteUsage(shared[name])
		names := []string{strings.TrimSpace("--" + name + " " + strings.ToUpper(value))}
		if short := shared[name].Shorthand; short != "" {
			names = append(names, "-"+short)
		}
		flags = append(flags, commandFlag{names, help})
	}
	return flags
}

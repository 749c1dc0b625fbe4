package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/target"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
)

// completionTimeout is how long completion waits for the cluster. Tests raise it.
var completionTimeout = time.Second

func completeFlag(cmd *cobra.Command, flag string, f cobra.CompletionFunc) {
	_ = cmd.RegisterFlagCompletionFunc(flag, f) // fails only if the flag does not exist
}

func oneOf(words ...string) cobra.CompletionFunc {
	return cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)
}

// clusterCompleter returns a completion function that takes its candidates from an API response. It prints no
// errors, since a shell would offer them as completions.
func clusterCompleter[T any](fetch func(*client.Client, context.Context, ...client.Option) (T, error),
	words func(T) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		if selectInstance(cmd) != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		cl, err := connect(cmd, client.Config{})
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		defer cl.Close()
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
		defer cancel()
		v, err := fetch(cl, ctx)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return words(v), cobra.ShellCompDirectiveNoFileComp
	}
}

// candidates returns a function that maps a list to completion candidates with descriptions.
func candidates[T any](describe func(T) (word, description string)) func([]T) []string {
	return func(list []T) (words []string) {
		for _, v := range list {
			words = append(words, cobra.CompletionWithDesc(describe(v)))
		}
		return words
	}
}

// firstArg limits a completion to the first argument.
func firstArg(f cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return f(cmd, args, word)
	}
}

var (
	completeMembers = clusterCompleter((*client.Client).Members, candidates(func(m wire.Member) (string, string) {
		return m.ID, m.Role
	}))
	completeOperations = clusterCompleter((*client.Client).Operations,
		candidates(func(o wire.Operation) (string, string) {
			return o.ID, o.Kind + " " + view.Purpose(o) + ", " + string(o.Outcome)
		}))
	completeTokens = clusterCompleter((*client.Client).Tokens, candidates(func(t wire.Token) (string, string) {
		return t.ID, t.Name + ", " + t.Role
	}))
	completePlans = clusterCompleter((*client.Client).Plans, candidates(func(p wire.Plan) (string, string) {
		return p.ID, view.PlanSummary(p)
	}))
	completeJobs = clusterCompleter((*client.Client).Jobs, func(list wire.JobList) []string {
		return candidates(func(j wire.Job) (string, string) {
			return j.ID, term.Printable(view.JobSummary(j))
		})(list.Jobs)
	})
	completeBackups = clusterCompleter(allBackups, candidates(func(b wire.Backup) (string, string) {
		return b.ID, fmt.Sprintf("%s, %s, block %s", b.Kind, b.State, view.HeadBlock(b))
	}))
	completeRepositories = clusterCompleter((*client.Client).Overview, func(o wire.Overview) (names []string) {
		for _, b := range o.Backups {
			names = append(names, b.Repository)
		}
		return slices.Compact(names)
	})
	completeVersions = clusterCompleter((*client.Client).Members, func(list []wire.Member) (tags []string) {
		for _, m := range list {
			if m.Home != nil {
				tags = append(tags, m.Home.Tag, m.Home.RunsTag)
			}
		}
		slices.Sort(tags)
		return slices.DeleteFunc(slices.Compact(tags), func(tag string) bool { return tag == "" })
	})
)

//nolint:revive // the client comes first, as in a method expression
func allBackups(cl *client.Client, ctx context.Context, opts ...client.Option) ([]wire.Backup, error) {
	return cl.Backups(ctx, client.BackupFilter{}, opts...)
}

func completeContexts(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	all, err := target.LoadContexts(machineOf(cmd).getenv)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return all.Names(), cobra.ShellCompDirectiveNoFileComp
}

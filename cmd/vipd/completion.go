package main

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
)

func completionCommand() *cobra.Command {
	return group(&cobra.Command{
		Use:     "completion",
		GroupID: groupHost,
		Short:   "Print the completion script for a shell",
		Long: `Print the shell script that completes commands, flags and member names.
The vipd packages install these scripts.`,
		Example: "  source <(vipd completion bash)",
	},
		completionFor("bash",
			func(root *cobra.Command, out io.Writer) error { return root.GenBashCompletionV2(out, true) },
			func(root *cobra.Command, out io.Writer) error { return root.GenBashCompletionV2(out, false) }),
		completionFor("zsh", (*cobra.Command).GenZshCompletion, (*cobra.Command).GenZshCompletionNoDesc),
		completionFor("fish",
			func(root *cobra.Command, out io.Writer) error { return root.GenFishCompletion(out, true) },
			func(root *cobra.Command, out io.Writer) error { return root.GenFishCompletion(out, false) }),
		completionFor("powershell", (*cobra.Command).GenPowerShellCompletionWithDesc, (*cobra.Command).GenPowerShellCompletion),
	)
}

// completionFor returns the command for a shell. The two functions write the script with and without
// descriptions.
func completionFor(shell string, described, plain func(*cobra.Command, io.Writer) error) *cobra.Command {
	c := &cobra.Command{Use: shell, Short: "Print the completion script for " + shell, Args: noArguments}
	noDescriptions := c.Flags().Bool("no-descriptions", false, "complete without the descriptions of commands and flags")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if *noDescriptions {
			return plain(c.Root(), c.OutOrStdout())
		}
		return described(c.Root(), c.OutOrStdout())
	}
	return c
}

// members completes a member's name as the only argument. It offers nothing if
// the daemon does not respond.
func (o *options) members(c *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	daemon, err := o.client()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	s, _ := control.GetStatus.Call(c.Context(), daemon) // the zero Status has no members
	var names []string
	for _, m := range s.Cluster.Members {
		names = append(names, m.Name)
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// completeFlag lets f complete the value of a flag of c.
func completeFlag(c *cobra.Command, flag string, f cobra.CompletionFunc) {
	if err := c.RegisterFlagCompletionFunc(flag, f); err != nil {
		panic(err) // c has no such flag
	}
}

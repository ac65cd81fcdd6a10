package main

import "github.com/spf13/cobra"

func helpCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "help [COMMAND]",
		GroupID: groupHost,
		Short:   "Show help for a command",
		Example: "  vipd help token create",
		ValidArgsFunction: func(c *cobra.Command, args []string, _ string) (names []string, _ cobra.ShellCompDirective) {
			if named, rest, err := c.Root().Find(args); err == nil && len(rest) == 0 {
				for _, sub := range named.Commands() {
					names = append(names, sub.Name())
				}
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(c *cobra.Command, args []string) error {
			named, rest, err := c.Root().Find(args)
			if err != nil {
				return err
			}
			if err := knownCommand(named, rest); err != nil {
				return err
			}
			named.InitDefaultHelpFlag()
			return named.Help()
		},
	}
}

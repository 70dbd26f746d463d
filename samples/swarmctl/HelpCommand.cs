// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl help</c> command, which is equivalent to <c>--help</c>.</summary>
internal static class HelpCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command Build(Cli cli)
    {
        Argument<string[]> path = new("command") { Description = "Command, such as: service create", Arity = ArgumentArity.ZeroOrMore };
        var command = new Command("help", "Show help for a command") { path };
        command.SetAction((result, cancellationToken) => App.RunAsync(cli, [.. result.GetValue(path) ?? [], "--help"], cancellationToken));
        return command;
    }
}

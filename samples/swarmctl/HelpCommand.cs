// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;

namespace Swarm.Samples.Swarmctl;

/// <summary>The command <c>swarmctl help</c>, which prints the same as the flag <c>--help</c>.</summary>
internal static class HelpCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="cli">The environment of the run.</param>
    public static Command Build(Cli cli)
    {
        Argument<string[]> path = new("command") { Description = "Command, such as: service create", Arity = ArgumentArity.ZeroOrMore };
        var command = new Command("help", "Show the help of a command") { path };
        command.SetAction((result, cancellationToken) => App.RunAsync(cli, [.. result.GetValue(path) ?? [], "--help"], cancellationToken));
        return command;
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;

namespace Swarm.Samples.RaftTool;

/// <summary>The options that all commands share: the state directory and its unlock key.</summary>
internal sealed class StateDirectoryOptions
{
    /// <summary>Gets the <c>--state-dir</c> option.</summary>
    public Option<string> StateDirectory { get; } =
        new("--state-dir", "-d")
        {
            Description = "State directory of the manager, which must be stopped",
            DefaultValueFactory = static _ => "/var/lib/swarmd",
            Recursive = true,
            HelpName = "directory",
        };

    /// <summary>Gets the <c>--unlock-key</c> option, which is required for a locked manager.</summary>
    public Option<string> UnlockKey { get; } =
        new("--unlock-key")
        {
            Description = "Cluster unlock key, if autolock is enabled",
            DefaultValueFactory = static _ => "",
            Recursive = true,
            HelpName = "key",
        };

    /// <summary>Creates the option that removes secrets from the output.</summary>
    public static Option<bool> Redact() =>
        new("--redact") { Description = "Redact secrets from the output: data, keys, tokens and environment variable values" };

    /// <summary>Creates a command that uses the state directory.</summary>
    /// <param name="name">The name of the command.</param>
    /// <param name="description">The one-line help text.</param>
    /// <param name="symbols">The command's arguments and options.</param>
    /// <param name="run">Runs the command and returns the exit code.</param>
    public Command CreateCommand(string name, string description, IEnumerable<Symbol> symbols, Func<StoppedManager, ParseResult, int> run)
    {
        var command = new Command(name, description);
        foreach (Symbol symbol in symbols)
        {
            if (symbol is Argument argument)
            {
                command.Arguments.Add(argument);
            }
            else
            {
                command.Options.Add((Option)symbol);
            }
        }

        command.SetAction(result =>
        {
            string key = result.GetValue(UnlockKey)!;
            using var manager = StoppedManager.Open(
                result.GetValue(StateDirectory)!,
                key.Length > 0 ? Swarm.Rpc.UnlockKey.Parse(key) : null
            );
            return run(manager, result);
        });
        return command;
    }
}

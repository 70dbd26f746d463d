// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// Handles <c>docker exec</c>-style arguments: TASK COMMAND [ARG...]. Everything after the task is passed through, even if it starts with a
/// dash.
/// </summary>
internal static class ExecArguments
{
    private const string Name = "program";

    /// <summary>Creates the argument for the command to run.</summary>
    public static Argument<string[]> Create() =>
        new(Name)
        {
            Description = "Command to run in the task, with its arguments. Must follow the task and all flags",
            Arity = ArgumentArity.OneOrMore,
        };

    /// <summary>Creates the argument for a command that overrides an image's default.</summary>
    public static Argument<string[]> CreateOptional() =>
        new(Name) { Description = "Command and arguments. Must follow the image and all flags", Arity = ArgumentArity.ZeroOrMore };

    /// <summary>Inserts <c>--</c> so that the remote command's arguments aren't parsed as swarmctl flags.</summary>
    /// <param name="words">The command-line arguments.</param>
    /// <returns>The arguments, with <c>--</c> inserted after the task if needed.</returns>
    public static string[] Mark(RootCommand root, string[] words)
    {
        for (int i = 0; i < words.Length && words[i] != "--"; i++)
        {
            var position = new CommandPosition(root, words[..i]);
            if (position.Command.Arguments is [_, { Name: Name }] && position.IsFirstArgument(words[i]))
            {
                string[] program = words[(i + 1)..];
                return program is ["--", ..] ? words : [.. words[..(i + 1)], "--", .. program];
            }
        }

        return words;
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// The arguments of <c>docker exec</c>: TASK COMMAND [ARG...]. All words after the task belong to the program, also if they start with a
/// dash.
/// </summary>
internal static class ExecArguments
{
    private const string Name = "program";

    /// <summary>Creates the argument for the program.</summary>
    public static Argument<string[]> Create() =>
        new(Name)
        {
            Description = "Program to start in the task, and its arguments. They follow the task and all flags",
            Arity = ArgumentArity.OneOrMore,
        };

    /// <summary>Creates the argument for a command that overrides an image's default.</summary>
    public static Argument<string[]> CreateOptional() =>
        new(Name) { Description = "Command and arguments. They follow the image and all flags", Arity = ArgumentArity.ZeroOrMore };

    /// <summary>Marks the words that are not flags of this tool.</summary>
    /// <param name="words">The words after the name of the program.</param>
    /// <returns>The same words, or words with two dashes after the task.</returns>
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

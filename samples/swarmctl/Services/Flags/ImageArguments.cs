// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// Converts the positional arguments of <c>docker service create</c> (IMAGE [COMMAND] [ARG...]) to the equivalent SwarmKit flags.
/// Everything after the image is passed to the container, even if it starts with a dash. With <c>--runtime process</c>, the executable
/// takes the place of the image.
/// </summary>
internal static class ImageArguments
{
    private const string Name = "image";

    /// <summary>Creates the positional arguments shown in the help text.</summary>
    /// <returns>The arguments.</returns>
    public static IEnumerable<Symbol> Create() =>
        [
            new Argument<string?>(Name)
            {
                Description = "Container image (same as --image), or the program to run for a process",
                Arity = ArgumentArity.ZeroOrOne,
            },
            new Argument<string[]>("argument")
            {
                Description = "Arguments for the container or program (same as --args). Must follow all flags",
                Arity = ArgumentArity.ZeroOrMore,
            },
        ];

    /// <summary>Rewrites the positional arguments as flags.</summary>
    /// <param name="words">The command-line arguments.</param>
    /// <returns>The rewritten command line, or the original if there is nothing to convert.</returns>
    public static string[] ToFlags(RootCommand root, string[] words)
    {
        for (int i = 0; i < words.Length; i++)
        {
            var position = new CommandPosition(root, words[..i]);
            if (position.Command.Arguments is [{ Name: Name }, ..] && words[i] != "--" && position.IsFirstArgument(words[i]))
            {
                // "--" may appear either before or after the image.
                string[] flags = [.. words[..i].Where(static w => w != "--")];
                IEnumerable<string> arguments = words[(i + 1)..] is ["--", .. var rest] ? rest : words[(i + 1)..];
                return [.. flags, $"{GetFlag(flags)}={words[i]}", .. arguments.Select(static a => $"--args={a}")];
            }
        }

        return words;
    }

    // Gets the flag that the first positional argument maps to.
    private static string GetFlag(string[] flags)
    {
        int runtime = Array.LastIndexOf(flags, "--runtime");
        bool isProcess =
            flags.Contains("--runtime=process") || (runtime >= 0 && runtime + 1 < flags.Length && flags[runtime + 1] == "process");
        bool hasCommand = Array.Exists(flags, static f => f == "--command" || f.StartsWith("--command=", StringComparison.Ordinal));
        if (!isProcess)
        {
            return "--image";
        }

        return hasCommand ? "--args" : "--command";
    }
}

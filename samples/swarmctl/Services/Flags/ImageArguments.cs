// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// The arguments of <c>docker service create</c>: IMAGE [COMMAND] [ARG...]. SwarmKit's tool has only flags for them, so this class converts
/// the arguments to flags. All words after the image belong to the container, also if they start with a dash. With <c>--runtime process</c>,
/// the arguments are the program and its arguments.
/// </summary>
internal static class ImageArguments
{
    private const string Name = "image";

    /// <summary>Creates the arguments for the help.</summary>
    /// <returns>The arguments.</returns>
    public static IEnumerable<Symbol> Create() =>
        [
            new Argument<string?>(Name)
            {
                Description = "Container image, the same as --image. For a process: its program",
                Arity = ArgumentArity.ZeroOrOne,
            },
            new Argument<string[]>("argument")
            {
                Description = "Arguments for the container or the program, the same as --args. They follow all flags",
                Arity = ArgumentArity.ZeroOrMore,
            },
        ];

    /// <summary>Converts the arguments of a command line to flags.</summary>
    /// <param name="words">The words after the name of the program.</param>
    /// <returns>The same words, or words without these arguments.</returns>
    public static string[] ToFlags(RootCommand root, string[] words)
    {
        for (int i = 0; i < words.Length; i++)
        {
            var position = new CommandPosition(root, words[..i]);
            if (position.Command.Arguments is [{ Name: Name }, ..] && words[i] != "--" && position.IsFirstArgument(words[i]))
            {
                // Two dashes can separate the flags from the image, or the image from its arguments.
                string[] flags = [.. words[..i].Where(static w => w != "--")];
                IEnumerable<string> arguments = words[(i + 1)..] is ["--", .. var rest] ? rest : words[(i + 1)..];
                return [.. flags, $"{GetFlag(flags)}={words[i]}", .. arguments.Select(static a => $"--args={a}")];
            }
        }

        return words;
    }

    // Gets the flag for the first argument.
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

// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Provides "Did you mean" suggestions for unknown commands.</summary>
internal static class CommandSuggestion
{
    // Maps docker commands to their equivalents.
    private static readonly Dictionary<string, string> _dockerEquivalents = new(StringComparer.Ordinal)
    {
        ["ps"] = "swarmctl task ls",
        ["info"] = "swarmctl cluster inspect",
        ["logs"] = "swarmctl service logs",
        ["exec"] = "swarmctl task exec",
        ["images"] = "swarmctl image ls",
        ["scale"] = "swarmctl service scale",
        ["deploy"] = "swarmctl stack deploy",
        ["swarm"] = "swarmctl cluster",
        ["swarm join-token"] = "swarmctl cluster inspect",
        ["swarm ca"] = "swarmctl cluster ca",
        ["swarm update"] = "swarmctl cluster update",
        ["swarm unlock-key"] = "swarmctl cluster unlock-key",
        ["swarm init"] = "swarmd --help",
        ["swarm join"] = "swarmd --help",
        ["swarm leave"] = "swarmd leave",
    };

    /// <summary>Finds the command that the user most likely meant.</summary>
    /// <param name="result">The failed parse result.</param>
    /// <param name="path">The full name of the last recognized command, such as <c>swarmctl service</c>.</param>
    /// <returns>The full suggested command, or null if there is no close match.</returns>
    public static string? Find(ParseResult result, string path)
    {
        Command command = result.CommandResult.Command;
        string[] words = [.. result.UnmatchedTokens];
        if (words.Length == 0 || command.Subcommands.Count == 0)
        {
            return null;
        }

        if (
            command is RootCommand
            && (
                _dockerEquivalents.TryGetValue(string.Join(' ', words.Take(2)), out string? habit)
                || _dockerEquivalents.TryGetValue(words[0], out habit)
            )
        )
        {
            return habit;
        }

        // Allow one typo in a short word and more in longer ones.
        int max = Math.Max(words[0].Length / 3, 1);
        IEnumerable<string> names = command.Subcommands.Where(static c => !c.Hidden).SelectMany(static c => c.Aliases.Prepend(c.Name));
        string? similar = SpecParser.FindSimilar(words[0], names, max);
        return similar is null ? null : $"{path} {similar}";
    }
}

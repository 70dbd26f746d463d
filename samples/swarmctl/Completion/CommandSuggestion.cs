// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Finds the command that a user probably means with an unknown word.</summary>
internal static class CommandSuggestion
{
    // Commands of docker that have another name here.
    private static readonly Dictionary<string, string> _habits = new(StringComparer.Ordinal)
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

    /// <summary>Finds a command.</summary>
    /// <param name="result">The parsed command line, which has an error.</param>
    /// <param name="path">The name of the last known command, with the names of the commands before it.</param>
    /// <returns>The complete command. Null if there is no similar command.</returns>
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
            && (_habits.TryGetValue(string.Join(' ', words.Take(2)), out string? habit) || _habits.TryGetValue(words[0], out habit))
        )
        {
            return habit;
        }

        // One mistake in a short word, and more in a long word.
        int max = Math.Max(words[0].Length / 3, 1);
        IEnumerable<string> names = command.Subcommands.Where(static c => !c.Hidden).SelectMany(static c => c.Aliases.Prepend(c.Name));
        string? similar = SpecText.FindSimilar(words[0], names, max);
        return similar is null ? null : $"{path} {similar}";
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;

namespace Swarm.Samples.Swarmctl;

/// <summary>The names that <c>docker service</c> has for flags of SwarmKit's tool. Users can use both names.</summary>
internal static class DockerNames
{
    private static readonly Dictionary<string, string[]> _names = new(StringComparer.Ordinal)
    {
        ["--add-capability"] = ["--cap-add"],
        ["--rm-capability"] = ["--cap-drop"],
        ["--add-secret"] = ["--secret-add"],
        ["--rm-secret"] = ["--secret-rm"],
        ["--add-config"] = ["--config-add"],
        ["--rm-config"] = ["--config-rm"],
        ["--cpu-limit"] = ["--limit-cpu"],
        ["--memory-limit"] = ["--limit-memory"],
        ["--cpu-reservation"] = ["--reserve-cpu"],
        ["--memory-reservation"] = ["--reserve-memory"],
        ["--generic-resources"] = ["--generic-resource"],
        ["--mount"] = ["--mount-add"],
        ["--dir"] = ["--workdir", "-w"],
        ["--env"] = ["-e"],
        ["--label"] = ["-l"],
        ["--user"] = ["-u"],
    };

    /// <summary>Adds the names of docker to flags.</summary>
    /// <param name="symbols">The flags and arguments of a command.</param>
    /// <returns>The same flags and arguments.</returns>
    public static IEnumerable<Symbol> AddTo(IEnumerable<Symbol> symbols)
    {
        foreach (Symbol symbol in symbols)
        {
            if (symbol is Option option && _names.TryGetValue(option.Name, out string[]? names))
            {
                foreach (string name in names.Where(n => !option.Aliases.Contains(n)))
                {
                    option.Aliases.Add(name);
                }
            }

            yield return symbol;
        }
    }
}

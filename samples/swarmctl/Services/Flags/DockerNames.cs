// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;

namespace Swarm.Samples.Swarmctl;

/// <summary>Registers <c>docker service</c> flag names as aliases for their SwarmKit equivalents.</summary>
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

    /// <summary>Adds the Docker aliases to matching flags.</summary>
    /// <param name="symbols">The command's flags and arguments.</param>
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

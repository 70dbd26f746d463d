// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Converts field paths to display names. Thread-safe.</summary>
internal static class SpecFieldNames
{
    // The first matching prefix is replaced with its name, and the rest of the path is split into words.
    private static readonly (string Start, string Name)[] Starts =
    [
        ("annotations.labels", "label"),
        ("annotations", ""),
        ("replicated", ""),
        ("replicated_job", "batch job"),
        ("endpoint.ports", "port"),
        ("task.force_update", "forced restarts"),
        ("task.resources.limits.nano_cpus", "CPU limit"),
        ("task.resources.limits.memory_bytes", "memory limit"),
        ("task.resources.limits.pids", "process limit"),
        ("task.resources.reservations.nano_cpus", "reserved CPUs"),
        ("task.resources.reservations.memory_bytes", "reserved memory"),
        ("task.resources.reservations", "reserved"),
        ("task.placement.constraints", "constraint"),
        ("task.placement.max_replicas", "maximum replicas per node"),
        ("task.networks", "network"),
        ("task.container.labels", "container label"),
        ("task.container", ""),
        ("task.generic.kind", "executor"),
        ("task.generic.payload", ""),
        ("task", ""),
    ];

    private static readonly Dictionary<string, string> Words = new(StringComparer.Ordinal)
    {
        ["env"] = "environment variable",
        ["args"] = "argument",
        ["dir"] = "working directory",
        ["mounts"] = "mount",
        ["secrets"] = "secret",
        ["configs"] = "config",
        ["volumes"] = "volume",
        ["healthcheck"] = "health check",
        ["dns_config"] = "DNS",
    };

    /// <summary>Gets a field's display name. For example, <c>task.container.secrets[key]</c> becomes "secret key".</summary>
    public static string Of(string path)
    {
        int bracket = path.IndexOf('[', StringComparison.Ordinal);
        (string field, string key) = bracket < 0 ? (path, "") : (path[..bracket], path[(bracket + 1)..^1]);
        (string start, string name) = Starts.FirstOrDefault(
            s => (field + ".").StartsWith(s.Start + ".", StringComparison.Ordinal),
            (Start: "", Name: "")
        );
        IEnumerable<string> rest = field[start.Length..].Split('.').Select(static w => Words.GetValueOrDefault(w) ?? w.Replace('_', ' '));
        string text = string.Join(' ', rest.Prepend(name).Append(key).Where(static w => w.Length > 0));
        return text.Length > 0 ? text : path.Replace('.', ' ').Replace('_', ' ');
    }
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>
/// Handles service keys whose values move to another key during normalization. Any <c>!reset</c> or <c>!override</c> tag moves with the
/// value.
/// </summary>
internal static class MovedKeys
{
    private const string VariableFiles = "env_file";

    // A copy of the variables from env_file, which outlive a reset of environment. No file can have this key.
    private const string FileVariables = "env_file variables";
    private const string Variables = "environment";
    private const string Tmpfs = "tmpfs";
    private const string Mounts = "volumes";

    // Legacy Compose keys and the paths of their replacements.
    private static readonly (string Key, string[] Successor)[] _successors =
    [
        ("scale", ["deploy", "replicas"]),
        ("cpus", ["deploy", "resources", "limits", "cpus"]),
        ("mem_limit", ["deploy", "resources", "limits", "memory"]),
        ("mem_reservation", ["deploy", "resources", "reservations", "memory"]),
        ("pids_limit", ["deploy", "resources", "limits", "pids"]),
    ];

    /// <summary>Moves a service's values to their canonical keys.</summary>
    /// <param name="service">The service, with its individual values already normalized.</param>
    /// <param name="scope">The parsing context.</param>
    /// <returns>The normalized service.</returns>
    public static ComposeMap Move(ComposeMap service, ComposeScope scope)
    {
        foreach ((string key, string[] successor) in _successors)
        {
            if (service.FindAny(key) is { } value)
            {
                service = service.Without(key).WithDefault(value, successor);
            }
        }

        if (service.Find(VariableFiles) is ComposeList files && files.Merge != MergeMode.Remove)
        {
            // Keep the env_file list until all Compose files are merged, because any of them may add a path with an unexpanded variable.
            ComposeMap variables = EnvironmentFileShape.Read(files, scope);
            service = Add(service, VariableFiles, variables, Variables, own => ComposeMerger.Merge(variables, own))
                .With(VariableFiles, EnvironmentFileShape.WithFullPaths(files, scope))
                .With(FileVariables, variables);
        }

        // Entries with unexpanded variables cannot be moved.
        if (service.Find(Tmpfs) is ComposeList memory && memory.Merge != MergeMode.Remove && !scope.KeepsAny(memory))
        {
            service = Add(service, Tmpfs, memory, Mounts, own => new ComposeList(own.At, [.. ((ComposeList)own).Items, .. memory.Items]));
        }

        return service;
    }

    /// <summary>After merging, keeps either the <c>env_file</c> list or the variables read from it, and drops the other.</summary>
    /// <param name="service">The normalized service.</param>
    /// <param name="scope">The parsing context.</param>
    /// <returns>The service, which keeps the list only if a path contains an unexpanded variable.</returns>
    public static ComposeMap Complete(ComposeMap service, ComposeScope scope)
    {
        ComposeMap? fromFiles = service.Map(FileVariables);
        service = service.Without(FileVariables);
        if (service.Find(VariableFiles) is { } files && scope.KeepsAny(files))
        {
            return WithoutFileVariables(service);
        }

        service = service.Without(VariableFiles);
        ComposeMap? own = service.Map(Variables);
        HashSet<string> names = [.. own?.Entries.Select(static v => v.Key) ?? []];
        ComposeEntry[] missing = [.. fromFiles?.Entries.Where(v => !names.Contains(v.Key)) ?? []];

        // A list still has unexpanded names, and got these variables when it was read.
        return missing.Length == 0 || service.Find(Variables) is ComposeList
            ? service
            : service.With(Variables, new ComposeMap(fromFiles!.At, [.. missing, .. own?.Entries ?? []]));
    }

    /// <summary>Drops an earlier file's moved values when a later file resets or overrides their original key.</summary>
    /// <param name="earlier">The normalized service from the earlier file.</param>
    /// <param name="later">The normalized service from the later file.</param>
    /// <returns>The earlier service without these values.</returns>
    public static ComposeMap Reset(ComposeMap earlier, ComposeMap later)
    {
        if (HasTag(later, VariableFiles))
        {
            earlier = WithoutFileVariables(earlier).Without(FileVariables);
        }

        if (HasTag(later, Tmpfs) && earlier.Find(Mounts) is ComposeList mounts)
        {
            ComposeNode[] others = [.. mounts.Items.Where(static m => !IsMoved(m))];
            earlier = earlier.With(Mounts, new ComposeList(mounts.At, others, mounts.Merge));
        }

        return earlier;
    }

    /// <summary>Drops a service's <c>env_file</c> variables that it inherits through <c>environment</c>, which takes precedence.</summary>
    /// <param name="inherited">The normalized service that it extends.</param>
    /// <param name="service">The normalized service.</param>
    public static ComposeMap PreferInherited(ComposeMap inherited, ComposeMap service) =>
        service.Map(Variables) is { Merge: MergeMode.Combine } own && WithoutFileVariables(inherited).Map(Variables) is { } written
            ? service.With(Variables, own.With([.. own.Entries.Where(v => v.At.Path.Length > 0 || !Sets(written, v.Key))]))
            : service;

    private static bool Sets(ComposeMap variables, string name) => variables.FindAny(name) is { Merge: not MergeMode.Remove };

    // Only variables written in a Compose file have a key path in their location. The rest came from env_file.
    private static ComposeMap WithoutFileVariables(ComposeMap service) =>
        service.Find(Variables) switch
        {
            ComposeMap map => service.With(Variables, map.With([.. map.Entries.Where(static v => v.At.Path.Length > 0)])),
            ComposeList list => service.With(
                Variables,
                new ComposeList(list.At, [.. list.Items.Where(static v => v.At.Path.Length > 0)], list.Merge)
            ),
            _ => service,
        };

    // A mount converted from the tmpfs key shares one source location with its type. Under volumes, the type key has a separate location.
    private static bool IsMoved(ComposeNode node) =>
        node is ComposeMap mount && mount.Find("type") is ComposeScalar type && type.Text == Tmpfs && type.At == mount.At;

    private static bool HasTag(ComposeMap service, string key) => service.FindAny(key) is { } node && node.Merge != MergeMode.Combine;

    // Merges a value into another key, preserving both keys' tags because they still have to apply to earlier files.
    private static ComposeMap Add(
        ComposeMap service,
        string key,
        ComposeNode value,
        string successor,
        Func<ComposeNode, ComposeNode> combine
    )
    {
        service =
            value.Merge == MergeMode.Combine
                ? service.Without(key)
                : service.With(key, new ComposeScalar(value.At, "", isQuoted: false, MergeMode.Remove));
        ComposeNode? own = service.FindAny(successor);
        ComposeNode all = own is null || own.Merge == MergeMode.Remove ? value : combine(own.With(MergeMode.Combine));
        return service.With(successor, all.With(own is null || own.Merge == MergeMode.Combine ? MergeMode.Combine : MergeMode.Replace));
    }
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>
/// The keys of a service whose values have another key in the long form. The tags <c>!reset</c> and <c>!override</c> move with them.
/// </summary>
internal static class MovedKeys
{
    private const string VariableFiles = "env_file";
    private const string Variables = "environment";
    private const string Memory = "tmpfs";
    private const string Mounts = "volumes";

    // Keys of earlier versions of Compose files, and the place of their successors.
    private static readonly (string Key, string[] Successor)[] _successors =
    [
        ("scale", ["deploy", "replicas"]),
        ("cpus", ["deploy", "resources", "limits", "cpus"]),
        ("mem_limit", ["deploy", "resources", "limits", "memory"]),
        ("mem_reservation", ["deploy", "resources", "reservations", "memory"]),
        ("pids_limit", ["deploy", "resources", "limits", "pids"]),
    ];

    /// <summary>Moves the values of a service.</summary>
    /// <param name="service">The service. Each value has its long form.</param>
    /// <param name="scope">The surroundings of the file.</param>
    /// <returns>The long form of the service.</returns>
    public static ComposeMap Move(ComposeMap service, ComposeScope scope)
    {
        foreach ((string key, string[] successor) in _successors)
        {
            if (service.FindAny(key) is { } value)
            {
                service = service.Without(key).WithDefault(value, successor);
            }
        }

        if (service.Find(VariableFiles) is ComposeList { Merge: not MergeMode.Remove } files)
        {
            // The list also stays until all files are merged. Only then is it known whether one of its names contains a variable.
            ComposeMap variables = EnvironmentFileShape.Read(files, scope);
            service = Add(service, VariableFiles, variables, Variables, own => ComposeMerger.Merge(variables, own))
                .With(VariableFiles, EnvironmentFileShape.WithCompletePaths(files, scope));
        }

        // Texts with variables that stay as they are cannot move.
        if (service.Find(Memory) is ComposeList { Merge: not MergeMode.Remove } memory && !scope.KeepsAny(memory))
        {
            service = Add(service, Memory, memory, Mounts, own => new ComposeList(own.At, [.. ((ComposeList)own).Items, .. memory.Items]));
        }

        return service;
    }

    /// <summary>Removes one form of <c>env_file</c> after all files are merged: the list of files, or their variables.</summary>
    /// <param name="service">The long form of the service.</param>
    /// <param name="scope">The surroundings of the file.</param>
    /// <returns>The service. It has the list only if the name of a file contains a variable that stays as it is.</returns>
    public static ComposeMap Complete(ComposeMap service, ComposeScope scope) =>
        service.Find(VariableFiles) is { } files && scope.KeepsAny(files) ? WithoutFileVariables(service) : service.Without(VariableFiles);

    /// <summary>Removes moved values of an earlier file if a later file resets or replaces their original keys.</summary>
    /// <param name="earlier">The long form of the service in the earlier file.</param>
    /// <param name="later">The long form of the service in the later file.</param>
    /// <returns>The earlier service without these values.</returns>
    public static ComposeMap Reset(ComposeMap earlier, ComposeMap later)
    {
        if (HasTag(later, VariableFiles))
        {
            earlier = WithoutFileVariables(earlier);
        }

        if (HasTag(later, Variables))
        {
            // The earlier variables from env_file are removed, too.
            earlier = earlier.Without(VariableFiles);
        }

        if (HasTag(later, Memory) && earlier.Find(Mounts) is ComposeList mounts)
        {
            ComposeNode[] others = [.. mounts.Items.Where(static m => !IsMoved(m))];
            earlier = earlier.With(Mounts, new ComposeList(mounts.At, others, mounts.Merge));
        }

        return earlier;
    }

    // Only values of Compose files have a path. The other variables are from env_file.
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

    // A mount of the key volumes has a key for its type, so the type has its own place. In the key tmpfs, the complete text is one place.
    private static bool IsMoved(ComposeNode node) =>
        node is ComposeMap mount && mount.Find("type") is ComposeScalar { Text: Memory } type && type.At == mount.At;

    private static bool HasTag(ComposeMap service, string key) => service.FindAny(key) is { Merge: not MergeMode.Combine };

    // Adds a value to the value of another key. The tags of both keys stay, because they change the values of earlier files.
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
        ComposeNode all = own is null or { Merge: MergeMode.Remove } ? value : combine(own.With(MergeMode.Combine));
        return service.With(successor, all.With(own is null or { Merge: MergeMode.Combine } ? MergeMode.Combine : MergeMode.Replace));
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Scheduler;

/// <summary>Identifies changes that could unblock a task rejected by an <see cref="IFilterPlugin"/>. This type is immutable.</summary>
public sealed class QueueingHint
{
    private readonly Func<ClusterTask, IStoreObject?, IStoreObject?, bool, bool>? _canUnblock;

    private QueueingHint(
        NodeChangeKinds nodeChanges,
        Type? objects,
        Func<ClusterTask, IStoreObject?, IStoreObject?, bool, bool>? canUnblock
    )
    {
        NodeChanges = nodeChanges;
        Objects = objects;
        _canUnblock = canUnblock;
    }

    /// <summary>Gets the default hints for plugins that declare none.</summary>
    internal static IReadOnlyList<QueueingHint> AllNodeChanges { get; } = [ForNodes(NodeChangeKinds.All)];

    /// <summary>Gets the node changes to watch, or None for an object hint.</summary>
    internal NodeChangeKinds NodeChanges { get; }

    /// <summary>Gets the object type to watch, or null for a node hint.</summary>
    internal Type? Objects { get; }

    /// <summary>
    /// Creates a hint for changes to nodes and their free resources. The task is retried if a changed node is now suitable.
    /// </summary>
    /// <param name="changes">The kinds of changes to watch.</param>
    public static QueueingHint ForNodes(NodeChangeKinds changes) => new(changes, null, null);

    /// <summary>Creates a hint for changes to other objects, such as services or volumes. The task is retried against all nodes.</summary>
    /// <typeparam name="T">The object type.</typeparam>
    /// <param name="canUnblock">
    /// Receives a waiting task, the old object (null if created) and the new object (null if removed). Returns true to retry the task.
    /// </param>
    public static QueueingHint For<T>(Func<ClusterTask, T?, T?, bool> canUnblock)
        where T : class, IStoreObject
    {
        ArgumentNullException.ThrowIfNull(canUnblock);
        return new(NodeChangeKinds.None, typeof(T), (task, old, now, isolate) =>
            isolate
                ? canUnblock(task.Clone(), PlacementContext.Copy((T?)old), PlacementContext.Copy((T?)now))
                : canUnblock(task, (T?)old, (T?)now)
        );
    }

    /// <summary>Determines whether a change to an object of type <see cref="Objects"/> could unblock a waiting task.</summary>
    internal bool CanUnblock(ClusterTask task, IStoreObject? old, IStoreObject? now, bool isolate = false) =>
        _canUnblock?.Invoke(task, old, now, isolate) == true;
}

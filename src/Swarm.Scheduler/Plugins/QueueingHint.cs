// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Scheduler;

/// <summary>Selects changes that can help a task that an <see cref="IFilterPlugin"/> rejected. Immutable.</summary>
public sealed class QueueingHint
{
    private readonly Func<ClusterTask, IStoreObject?, IStoreObject?, bool, bool>? _canHelp;

    private QueueingHint(NodeChangeKinds nodeChanges, Type? objects, Func<ClusterTask, IStoreObject?, IStoreObject?, bool, bool>? canHelp)
    {
        NodeChanges = nodeChanges;
        Objects = objects;
        _canHelp = canHelp;
    }

    /// <summary>The hints of a plugin that has no hints of its own.</summary>
    internal static IReadOnlyList<QueueingHint> AllNodeChanges { get; } = [ForNodes(NodeChangeKinds.All)];

    /// <summary>The kinds of node changes. None if the hint is about other objects.</summary>
    internal NodeChangeKinds NodeChanges { get; }

    /// <summary>The type of the objects. Null if the hint is about nodes.</summary>
    internal Type? Objects { get; }

    /// <summary>Selects changes of nodes and their free resources. The task is tried again if a changed node is now suitable.</summary>
    /// <param name="changes">The kinds of changes.</param>
    public static QueueingHint ForNodes(NodeChangeKinds changes) => new(changes, null, null);

    /// <summary>Selects changes of other objects, for example services or volumes. The task is tried again on all nodes.</summary>
    /// <typeparam name="T">The kind of object.</typeparam>
    /// <param name="canHelp">
    /// Gets a waiting task, the object before the change (null for a new object), and the object after the change (null for a removed
    /// object). Returns true if the task must be tried again.
    /// </param>
    public static QueueingHint For<T>(Func<ClusterTask, T?, T?, bool> canHelp)
        where T : class, IStoreObject
    {
        ArgumentNullException.ThrowIfNull(canHelp);
        return new(NodeChangeKinds.None, typeof(T), (task, old, now, isolate) =>
            isolate
                ? canHelp(task.Clone(), PlacementContext.Copy((T?)old), PlacementContext.Copy((T?)now))
                : canHelp(task, (T?)old, (T?)now)
        );
    }

    /// <summary>Whether a change of an object of the type <see cref="Objects"/> can help a waiting task.</summary>
    internal bool CanHelp(ClusterTask task, IStoreObject? old, IStoreObject? now, bool isolate = false) =>
        _canHelp?.Invoke(task, old, now, isolate) == true;
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store.Tables;
using Swarm.Store.Trees;
using Swarm.Store.Writer;

namespace Swarm.Store;

/// <summary>An immutable state of the store. Getting the latest state costs one pointer read. Thread-safe.</summary>
public sealed class StoreView : StoreReader
{
    private readonly ulong _index;
    private readonly StoreRoot _root;

    internal StoreView(ulong index, StoreRoot root)
    {
        _index = index;
        _root = root;
    }

    /// <summary>Gets the state before the first log entry.</summary>
    public static StoreView Empty { get; } = new(0, StoreRoot.Empty);

    /// <inheritdoc/>
    public override ulong Index => _index;

    internal StoreRoot Root => _root;

    private protected override StoreRoot Current => _root;

    /// <summary>Creates the state that a snapshot contains.</summary>
    /// <param name="index">The index of the last log entry that the snapshot includes.</param>
    /// <param name="snapshot">The snapshot. Do not modify its objects after the call.</param>
    /// <returns>The state.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.InvalidArgument"/>: the snapshot breaks a rule of the store.</exception>
    public static StoreView FromSnapshot(ulong index, StoreSnapshot snapshot)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        return FromObjects(
            index,
            Enumerable
                .Empty<IStoreObject>()
                .Concat(snapshot.Nodes)
                .Concat(snapshot.Services)
                .Concat(snapshot.Networks)
                .Concat(snapshot.Tasks)
                .Concat(snapshot.Clusters)
                .Concat(snapshot.Secrets)
                .Concat(snapshot.Configs)
                .Concat(snapshot.Extensions)
                .Concat(snapshot.Resources)
                .Concat(snapshot.Volumes)
        );
    }

    /// <summary>
    /// Creates the state that contains the given objects. The objects can be read from a file during the call, so they are never in memory
    /// twice. To save memory, tasks share the spec of their service, if the service comes first.
    /// </summary>
    /// <param name="index">The index of the last log entry that the state includes.</param>
    /// <param name="objects">The objects, in any order. Do not modify them after the call.</param>
    /// <returns>The state.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.InvalidArgument"/>: the objects break a rule of the store.</exception>
    public static StoreView FromObjects(ulong index, IEnumerable<IStoreObject> objects)
    {
        ArgumentNullException.ThrowIfNull(objects);
        var editor = new RootEditor(StoreRoot.Empty);
        var sharing = new SpecSharing();

        // A resource needs its extension, which can come later.
        var firstOfKind = new Dictionary<string, Resource>(StringComparer.Ordinal);
        foreach (IStoreObject o in objects)
        {
            Check(index, editor.Current, o, StoreRules.CheckIsNew);
            editor.Put(null, sharing.Share(editor.Current, null, o));
            if (o is Resource resource)
            {
                firstOfKind.TryAdd(resource.Kind, resource);
            }
        }

        foreach (Resource resource in firstOfKind.Values)
        {
            Check(index, editor.Current, resource, StoreRules.CheckExtension);
        }

        return new(index, editor.Freeze());
    }

    /// <summary>
    /// Applies a log entry to this state, in the same way as every manager does. If an action breaks a rule of the store, the complete
    /// entry has no effect. For tools.
    /// </summary>
    /// <param name="index">The index of the entry.</param>
    /// <param name="request">The actions of the entry. Do not modify their objects after the call.</param>
    /// <param name="rejection">The reason why the entry has no effect. Null if the entry was applied.</param>
    /// <returns>The state after the entry.</returns>
    public StoreView Apply(ulong index, InternalRaftRequest request, out string? rejection)
    {
        ArgumentNullException.ThrowIfNull(request);
        return new(index, EntryApplier.Apply(_root, request, out _, out rejection));
    }

    /// <summary>
    /// Finds the objects that differ from an earlier state. Use this method to continue after missed changes: it returns each changed
    /// object once.
    /// </summary>
    /// <remarks>
    /// Two states of one <see cref="StoreWriter"/> share everything that did not change between them. This method skips the shared parts.
    /// So the time depends on the number of changes, not on the number of objects.
    /// </remarks>
    /// <param name="earlier">The earlier state.</param>
    /// <param name="kinds">The kinds of objects to compare.</param>
    /// <returns>
    /// The changes, in the order of <paramref name="kinds"/>, then in the order of <see cref="StoreReader.All"/>. They are calculated while
    /// you enumerate them, so a long list needs no memory. An object that was removed and created again is an update.
    /// </returns>
    public IEnumerable<StoreChange> ChangesSince(StoreView earlier, IReadOnlyCollection<ObjectKind> kinds)
    {
        ArgumentNullException.ThrowIfNull(earlier);
        ArgumentNullException.ThrowIfNull(kinds);
        return kinds.SelectMany(kind => Compare(earlier._root.Table(kind), _root.Table(kind)));

        static IEnumerable<StoreChange> Compare(TableState before, TableState after)
        {
            foreach ((IdKey key, object? oldValue, object? newValue) in TreeComparison.Compare(before.Objects, after.Objects))
            {
                IStoreObject? old = oldValue is null ? null : TableState.Unpack(key.Id, oldValue);
                IStoreObject? current = newValue is null ? null : TableState.Unpack(key.Id, newValue);
                if (old is Resource && old.Equals(current))
                {
                    continue;
                }

                ChangeAction action;
                if (old is null)
                {
                    action = ChangeAction.Create;
                }
                else if (current is null)
                {
                    action = ChangeAction.Remove;
                }
                else
                {
                    action = ChangeAction.Update;
                }

                yield return new(action, old, current);
            }
        }
    }

    /// <summary>
    /// Creates a snapshot with all objects. The snapshot shares its objects with the store: do not modify them. A snapshot of more than
    /// 2 GiB cannot be converted to bytes, because protobuf libraries have this limit.
    /// </summary>
    public StoreSnapshot ToSnapshot()
    {
        var snapshot = new StoreSnapshot();
        snapshot.Nodes.AddRange(All<Node>());
        snapshot.Services.AddRange(All<Service>());
        snapshot.Networks.AddRange(All<Network>());
        snapshot.Tasks.AddRange(All<ClusterTask>());
        snapshot.Clusters.AddRange(All<Cluster>());
        snapshot.Secrets.AddRange(All<Secret>());
        snapshot.Resources.AddRange(All<Resource>());
        snapshot.Extensions.AddRange(All<Extension>());
        snapshot.Configs.AddRange(All<Config>());
        snapshot.Volumes.AddRange(All<Volume>());
        return snapshot;
    }

    private static void Check(ulong index, StoreRoot root, IStoreObject o, Action<StoreRoot, IStoreObject> rule)
    {
        try
        {
            rule(root, o);
        }
        catch (SwarmException e)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the snapshot at index {index} is not consistent: {e.Message}", e);
        }
    }
}

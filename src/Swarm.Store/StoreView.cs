// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store.Tables;
using Swarm.Store.Trees;
using Swarm.Store.Writer;

namespace Swarm.Store;

/// <summary>An immutable, thread-safe view of the store. Obtaining the latest view takes a single reference read.</summary>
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

    /// <summary>Creates a view from a snapshot.</summary>
    /// <param name="index">The index of the last log entry that the snapshot includes.</param>
    /// <param name="snapshot">The snapshot. Do not modify its objects after the call.</param>
    /// <returns>The new view.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.InvalidArgument"/>: the snapshot violates a store constraint.</exception>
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
    /// Creates a view from a sequence of objects, which can be streamed from a file to avoid holding two copies in memory. Tasks that
    /// follow their service in the sequence share its spec to save memory.
    /// </summary>
    /// <param name="index">The index of the last log entry that the state includes.</param>
    /// <param name="objects">The objects, in any order. Do not modify them after the call.</param>
    /// <returns>The new view.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.InvalidArgument"/>: the objects violate a store constraint.</exception>
    public static StoreView FromObjects(ulong index, IEnumerable<IStoreObject> objects)
    {
        ArgumentNullException.ThrowIfNull(objects);
        var editor = new RootEditor(StoreRoot.Empty);
        var sharing = new SpecSharing();

        // Defer the extension check, because a resource may precede its extension.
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
    /// Applies a log entry exactly as a manager would. If any action violates a store constraint, the whole entry is rejected. Intended for
    /// tooling.
    /// </summary>
    /// <param name="index">The index of the entry.</param>
    /// <param name="request">The entry's actions. Do not modify their objects after the call.</param>
    /// <param name="rejection">The reason the entry was rejected, or null if it was applied.</param>
    /// <returns>The state after the entry.</returns>
    public StoreView Apply(ulong index, InternalRaftRequest request, out string? rejection)
    {
        ArgumentNullException.ThrowIfNull(request);
        return new(index, EntryApplier.Apply(_root, request, out _, out rejection));
    }

    /// <summary>
    /// Computes the changes since an earlier view, reporting each changed object once. Use this method to catch up after missing changes.
    /// </summary>
    /// <remarks>
    /// Views from the same <see cref="StoreWriter"/> share unchanged data, which this method skips, so its cost depends on the number of
    /// changes rather than the number of objects.
    /// </remarks>
    /// <param name="earlier">The earlier state.</param>
    /// <param name="kinds">The kinds of objects to compare.</param>
    /// <returns>
    /// The changes, in <paramref name="kinds"/> order, then in <see cref="StoreReader.All"/> order. They are computed lazily, without
    /// buffering. An object that was removed and recreated appears as an update.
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
    /// Creates a snapshot of all objects. The objects are shared with the store and must not be modified. Protobuf cannot serialize a
    /// snapshot larger than 2 GiB.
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
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the snapshot at index {index} is inconsistent: {e.Message}", e);
        }
    }
}

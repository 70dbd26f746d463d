// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Client.Internal.ApiCalls;
using Filters = Swarm.Api.ListVolumesRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Reads and changes cluster volumes, and lists local volumes. Thread-safe.</summary>
public class VolumeOperations : ObjectOperations<Volume, Filters>
{
    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected VolumeOperations()
        : this(TestDoubles.Calls) { }

    internal VolumeOperations(ApiCalls calls)
        : base(calls, ObjectKind.Volume) { }

    /// <summary>Creates a volume.</summary>
    /// <param name="spec">The spec of the volume, for example from <see cref="Swarm.Core.VolumeBuilder.Create"/>.</param>
    /// <param name="cancellationToken">Cancels the call. The volume can still be created.</param>
    /// <returns>The volume as stored. The storage plugin creates it after this call.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The spec is not valid, the name is already in use, or the call failed.</exception>
    public virtual async Task<Volume> CreateAsync(VolumeSpec spec, CancellationToken cancellationToken = default) =>
        (await CallAsync(Control.CreateVolumeAsync(new CreateVolumeRequest { Spec = spec }, cancellationToken: cancellationToken))).Volume;

    /// <summary>Lists the named volumes on the disks of the nodes, also those that no task uses.</summary>
    /// <remarks>Nodes report them every 20 s. Docker's own agent reports none, so only the volumes of its tasks are listed.</remarks>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The volumes, ordered by name and node.</returns>
    /// <exception cref="SwarmException">A call failed.</exception>
    public virtual async Task<IReadOnlyList<LocalVolume>> ListLocalAsync(CancellationToken cancellationToken = default)
    {
        ListNodesResponse response = await CallAsync(Control.ListNodesAsync(new(), cancellationToken: cancellationToken));
        IReadOnlyDictionary<string, string> replaced = response.Nodes.FindReplaced();
        Dictionary<string, Node> nodes = response.Nodes.ToDictionary(static n => n.Id, StringComparer.Ordinal);
        ILookup<(string Volume, string NodeId), DataLocation> used = (await ListLocationsAsync(null, cancellationToken))
            .Where(l => !nodes.TryGetValue(l.NodeId, out Node? node) || !DataLocationRecords.IsDeleted(l, node))
            .ToLookup(l => (l.Volume, FindNodeId(l, nodes)));
        ListServicesResponse services = await CallAsync(Control.ListServicesAsync(new(), cancellationToken: cancellationToken));
        IEnumerable<(string Volume, string NodeId)> reported =
            from node in response.Nodes
            where !replaced.ContainsKey(node.Id)
            from volume in EngineVolumes.GetNames(node)
            select (volume, node.Id);
        return
        [
            .. reported
                .Union(used.Select(static g => g.Key))
                .Select(key => new LocalVolume(
                    ForeignText.Clean(key.Volume),
                    key.NodeId,
                    ForeignText.Clean(nodes.TryGetValue(key.NodeId, out Node? node) ? NameText.Of(node) : used[key].First().Hostname),
                    [.. used[key].Select(static l => $"{l.Service}.{l.Slot}")]
                )
                {
                    IsNodeLost = node is null or { Status.State: NodeStatus.Types.State.Down },
                    IsNodeRemoved = node is null,
                    FormerSlots =
                    [
                        .. used[key]
                            .Where(l => !services.Services.Any(s => HasSlot(s.Spec, l)))
                            .Select(static l => $"{l.Service}.{l.Slot}"),
                    ],
                })
                .OrderBy(static v => v.Name, StringComparer.Ordinal)
                .ThenBy(static v => v.Node, StringComparer.Ordinal),
        ];
    }

    private static string FindNodeId(DataLocation location, Dictionary<string, Node> nodes) =>
        nodes.GetValueOrDefault(location.NodeId) is null or { Status.State: NodeStatus.Types.State.Down }
        && nodes
            .Values.Where(n => n.Status?.State != NodeStatus.Types.State.Down && DataLocationRecords.HasJoinedAgainAs(location, n))
            .ToList()
            is [var later]
            ? later.Id
            : location.NodeId;

    // At zero replicas, each slot can return. After a step down, a service that only prefers its nodes can have any slots.
    private static bool HasSlot(ServiceSpec service, DataLocation location) =>
        service.Annotations.Name == location.Service
        && LocalVolumes.GetSources(service.Task).Contains(location.Source)
        && !(
            service.Replicated is { Replicas: > 0 and var replicas }
            && location.Slot > replicas
            && LocalVolumes.MustStay(service, location.Source)
        );

    /// <summary>Lists where the data of one service is, by its name. Null selects all services.</summary>
    internal async Task<IReadOnlyList<DataLocation>> ListLocationsAsync(string? service, CancellationToken cancellationToken)
    {
        var request = new ListResourcesRequest { Filters = new() { IdPrefixes = { DataLocationRecords.GetPrefix(service) } } };
        ListResourcesResponse stored = await CallAsync(Control.ListResourcesAsync(request, cancellationToken: cancellationToken));
        return [.. stored.Resources.Select(DataLocationRecords.Read).OfType<DataLocation>()];
    }

    /// <summary>
    /// Changes the labels or the availability of a volume. Other settings cannot change. If another client changes the volume at the same
    /// time, the method reads it again and retries, up to 20 times in total.
    /// </summary>
    /// <param name="id">The id of the volume.</param>
    /// <param name="change">Changes the spec in place. It can be called more than once.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The volume as stored.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The new spec is not valid, or the call failed.</exception>
    public virtual Task<Volume> UpdateAsync(string id, Action<VolumeSpec> change, CancellationToken cancellationToken = default) =>
        ChangeAsync(
            id,
            static stored => stored.Spec,
            change,
            async (stored, spec) =>
            {
                var request = new UpdateVolumeRequest
                {
                    VolumeId = id,
                    VolumeVersion = stored.Meta.Version,
                    Spec = spec,
                };
                return (await CallAsync(Control.UpdateVolumeAsync(request, cancellationToken: cancellationToken))).Volume;
            },
            cancellationToken
        );

    /// <summary>Removes a volume. The storage plugin then deletes it with its data.</summary>
    /// <param name="id">The id of the volume.</param>
    /// <param name="force">
    /// True to remove only the object, also if tasks still use the volume. The storage plugin keeps the volume and its data. Use this if
    /// the plugin no longer exists. Default: false.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the removal is stored.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The volume does not exist or is in use, or the call failed.</exception>
    public virtual Task RemoveAsync(string id, bool force = false, CancellationToken cancellationToken = default) =>
        CallAsync(
            Control.RemoveVolumeAsync(new RemoveVolumeRequest { VolumeId = id, Force = force }, cancellationToken: cancellationToken)
        );

    /// <summary>
    /// Watches volumes. Continues after a lost connection and after a change of the leader, without a missing or repeated change.
    /// </summary>
    /// <param name="volume">The id or name of the only volume to watch. Default: all volumes.</param>
    /// <param name="namePrefix">The first characters of the names. Default: all names.</param>
    /// <param name="options">The options. Default: all default values, which first report all existing volumes.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <returns>The changes. The stream ends only with an error or when the caller stops reading.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The volume does not exist, or no manager was reachable for too long.</exception>
    public virtual IAsyncEnumerable<ObjectChange<Volume>> WatchAsync(
        string? volume = null,
        string? namePrefix = null,
        ObjectWatchOptions? options = null,
        CancellationToken cancellationToken = default
    ) => WatchByNameAsync(volume, namePrefix, options, cancellationToken);

    private protected override async Task<Volume> SendGetAsync(string id, CancellationToken cancellationToken) =>
        (await CallAsync(Control.GetVolumeAsync(new() { VolumeId = id }, cancellationToken: cancellationToken))).Volume;

    private protected override async Task<IReadOnlyList<Volume>> SendListAsync(Filters filters, CancellationToken cancellationToken) =>
        (await CallAsync(Control.ListVolumesAsync(new() { Filters = filters }, cancellationToken: cancellationToken))).Volumes;

    private protected override (RepeatedField<string> Names, RepeatedField<string> IdPrefixes) GetLists(Filters filters) =>
        (filters.Names, filters.IdPrefixes);
}

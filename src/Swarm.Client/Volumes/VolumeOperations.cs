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

/// <summary>Manages cluster volumes and local volumes. Thread-safe.</summary>
public partial class VolumeOperations : ObjectOperations<Volume, Filters>
{
    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected VolumeOperations()
        : this(TestDoubles.Calls) { }

    internal VolumeOperations(ApiCalls calls)
        : base(calls, ObjectKind.Volume) { }

    /// <summary>Creates a volume.</summary>
    /// <param name="spec">The volume spec, for example from <see cref="Swarm.Core.VolumeBuilder.Create"/>.</param>
    /// <param name="cancellationToken">Cancels the call. The volume may still be created.</param>
    /// <returns>The new volume object. The storage plugin provisions it in the background.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The spec is invalid, the name is already in use, or the call failed.</exception>
    public virtual async Task<Volume> CreateAsync(VolumeSpec spec, CancellationToken cancellationToken = default) =>
        (await CallAsync(Control.CreateVolumeAsync(new CreateVolumeRequest { Spec = spec }, cancellationToken: cancellationToken))).Volume;

    /// <summary>Lists the named volumes on each node's disk, with their users and latest snapshots.</summary>
    /// <remarks>
    /// This includes unused volumes, and used ones whose node is down or was removed. Nodes report their volumes every 20 seconds. Docker's
    /// agent does not, so only the volumes its tasks use are listed.
    /// </remarks>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The volumes, ordered by name and node.</returns>
    /// <exception cref="SwarmException">A call failed.</exception>
    public virtual async Task<IReadOnlyList<LocalVolume>> ListLocalAsync(CancellationToken cancellationToken = default) =>
        [
            .. (await new DataInventoryReader(Calls).ListVolumesAsync(cancellationToken))
                .Select(LocalVolume.From)
                .OrderBy(static v => v.Name, StringComparer.Ordinal)
                .ThenBy(static v => v.Node, StringComparer.Ordinal),
        ];

    /// <summary>Lists the data locations of the named service, or of all services if the name is null.</summary>
    internal async Task<IReadOnlyList<DataLocation>> ListLocationsAsync(string? service, CancellationToken cancellationToken) =>
        [.. (await ReadLocationsAsync(service, cancellationToken)).Where(static l => !DataLocationRecords.IsStandalone(l))];

    internal async Task<IReadOnlyList<DataLocation>> ReadLocationsAsync(string? service, CancellationToken cancellationToken)
    {
        var request = new ListResourcesRequest { Filters = new() { IdPrefixes = { DataLocationRecords.GetPrefix(service) } } };
        ListResourcesResponse stored = await CallAsync(Control.ListResourcesAsync(request, cancellationToken: cancellationToken));
        return [.. stored.Resources.Select(DataLocationRecords.Read).OfType<DataLocation>()];
    }

    /// <summary>
    /// Updates a volume's labels or availability; its other settings are immutable. If a concurrent update conflicts, rereads the volume
    /// and retries, for up to 20 attempts.
    /// </summary>
    /// <param name="id">The volume ID.</param>
    /// <param name="change">A callback that modifies the spec in place. It may be called more than once.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The updated volume.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The new spec is invalid, or the call failed.</exception>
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

    /// <summary>Removes a volume. The storage plugin then deletes the volume and its data.</summary>
    /// <param name="id">The volume ID.</param>
    /// <param name="force">
    /// Whether to remove only the cluster object, even if tasks are still using it. The underlying volume and its data are kept. Use this
    /// if the storage plugin no longer exists. Default: false.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the removal is committed.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The volume does not exist or is in use, or the call failed.</exception>
    public virtual Task RemoveAsync(string id, bool force = false, CancellationToken cancellationToken = default) =>
        CallAsync(
            Control.RemoveVolumeAsync(new RemoveVolumeRequest { VolumeId = id, Force = force }, cancellationToken: cancellationToken)
        );

    /// <summary>
    /// Watches volumes. The watch resumes after a lost connection or leader change without missing or duplicating changes.
    /// </summary>
    /// <param name="volume">The ID or name of a single volume to watch. Default: all volumes.</param>
    /// <param name="namePrefix">A name prefix to filter by. Default: all names.</param>
    /// <param name="options">The watch options. By default, existing volumes are reported first.</param>
    /// <param name="cancellationToken">Cancels the watch.</param>
    /// <returns>A stream of changes that continues until an error occurs or the caller stops reading.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The volume does not exist, or the managers were unreachable for too long.</exception>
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

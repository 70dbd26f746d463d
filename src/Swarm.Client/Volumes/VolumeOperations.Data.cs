// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using static Swarm.Client.Internal.ApiCalls;

namespace Swarm.Client;

/// <content>
/// The files in local volumes. While they are read or written, the services that mount them are stopped and the workspaces suspended.
/// </content>
public partial class VolumeOperations
{
    private SnapshotCalls Snapshots => new(Calls);

    /// <summary>Moves a local volume to another node, with the tasks that use it and their other volumes.</summary>
    /// <remarks>
    /// Its services are down until the files have arrived. If the move fails or is canceled, they start again where they were. The leader
    /// finishes the move even if this process exits.
    /// </remarks>
    /// <param name="name">The exact volume name.</param>
    /// <param name="to">The name or ID of the node. Default: one that can run the volume's tasks.</param>
    /// <param name="options">The volume's current node, and progress reports.</param>
    /// <param name="cancellationToken">Cancels the move, unless it has already taken effect.</param>
    /// <returns>The ID of the volume's new node.</returns>
    /// <exception cref="SwarmException">
    /// The target has a volume with that name (AlreadyExists) or too little space (ResourceExhausted). Or it can't run the tasks, or a run,
    /// a batch job or another container is using the volume (FailedPrecondition).
    /// </exception>
    public virtual async Task<string> MoveAsync(
        string name,
        string? to = null,
        LocalVolumeOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        var spec = new DataOperationSpec
        {
            MoveVolumes = new VolumeSelection { Volumes = { await ToReferenceAsync(name, options?.Node, cancellationToken) } },
            TargetNodeId = await ResolveNodeAsync(to, cancellationToken),
        };
        return (await Snapshots.RunAsync(spec, options?.Progress, cancellationToken)).Spec.TargetNodeId;
    }

    /// <summary>Takes a snapshot of a local volume. Its services are down while the files are read.</summary>
    /// <param name="name">The exact volume name.</param>
    /// <param name="snapshotName">A name to recognize the snapshot by.</param>
    /// <param name="options">The volume's node, and progress reports.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The snapshot, which a second node also has if there is one. It stays until you remove it.</returns>
    public virtual async Task<DataSnapshot> SnapshotAsync(
        string name,
        string? snapshotName = null,
        LocalVolumeOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        var spec = new DataOperationSpec
        {
            SnapshotVolumes = new VolumeSelection { Volumes = { await ToReferenceAsync(name, options?.Node, cancellationToken) } },
            Name = snapshotName ?? "",
        };
        return DataSnapshot.From((await Snapshots.RunAsync(spec, options?.Progress, cancellationToken)).Snapshots[0]);
    }

    /// <summary>Replaces all files in a local volume with a snapshot's. Creates the volume if it is missing.</summary>
    /// <remarks>Its services are down meanwhile. If the restore fails or is canceled, the volume gets its earlier files back.</remarks>
    /// <param name="name">The exact volume name. It need not be the one that the snapshot was taken of.</param>
    /// <param name="snapshot">A snapshot of a volume.</param>
    /// <param name="options">The volume's node, and progress reports.</param>
    /// <param name="cancellationToken">Cancels the restore, unless it has already taken effect.</param>
    /// <returns>The snapshot that undoes the restore.</returns>
    public virtual async Task<RestoreResult> RestoreAsync(
        string name,
        DataSnapshot snapshot,
        LocalVolumeOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        return await RestoreAsync(await ToReferenceAsync(name, options?.Node, cancellationToken), snapshot.Id, options, cancellationToken);
    }

    /// <summary>Writes a local volume's files as a tar archive. Its services are down only while its node reads them.</summary>
    /// <param name="name">The exact volume name.</param>
    /// <param name="destination">Receives the archive, and stays open.</param>
    /// <param name="options">The volume's node, and progress reports.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public virtual async Task ExportAsync(
        string name,
        Stream destination,
        LocalVolumeOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(destination);
        var spec = new DataOperationSpec
        {
            SnapshotVolumes = new VolumeSelection { Volumes = { await ToReferenceAsync(name, options?.Node, cancellationToken) } },
            IsTemporary = true,
        };
        string id = (await Snapshots.RunAsync(spec, options?.Progress, cancellationToken)).Snapshots[0].Id;
        await Snapshots.UseTemporaryAsync(id, () =>
            VolumeArchive.WriteAsync(Snapshots.ExportAsync(id, cancellationToken), destination, cancellationToken)
        );
    }

    /// <summary>Replaces all files in a local volume with those of a tar archive. Creates the volume if it is missing.</summary>
    /// <remarks>Its services are down only after the whole archive has been uploaded and checked.</remarks>
    /// <param name="name">The exact volume name.</param>
    /// <param name="source">A tar archive, which may be compressed with gzip or Zstandard. It stays open.</param>
    /// <param name="options">The volume's node, the folder to import, and progress reports.</param>
    /// <param name="cancellationToken">Cancels the import, unless it has already taken effect.</param>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the archive is corrupt or truncated, or it needs <see cref="LocalVolumeOptions.AllowEmpty"/> or
    /// <see cref="LocalVolumeOptions.ArchiveFolder"/>. The volume keeps its files.
    /// </exception>
    /// <returns>The snapshot that undoes the import.</returns>
    public virtual async Task<RestoreResult> ImportAsync(
        string name,
        Stream source,
        LocalVolumeOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(source);
        VolumeReference volume = await ToReferenceAsync(name, options?.Node, cancellationToken);
        var archive = new TarImport(options?.ArchiveFolder);
        IAsyncEnumerable<ReadOnlyMemory<byte>> tar = archive.ReadAsync(source, cancellationToken);
        string id = (
            await Snapshots.ImportAsync(VolumeArchive.ReadAsync(name, volume.NodeId, tar, cancellationToken), cancellationToken)
        ).Id;
        RestoreResult? result = null;
        await Snapshots.UseTemporaryAsync(id, async () =>
        {
            await new ImportCheck(Calls, name, archive, options ?? new()).RunAsync(cancellationToken);
            result = await RestoreAsync(volume, id, options, cancellationToken);
        });
        return result!;
    }

    /// <summary>Measures local volumes on their nodes. Nothing is stopped or resumed.</summary>
    /// <param name="name">Only the volumes with this name.</param>
    /// <param name="node">Only those on the node with this name or ID.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The volumes, by name.</returns>
    public virtual async Task<IReadOnlyList<DiskUsage>> MeasureAsync(
        string? name = null,
        string? node = null,
        CancellationToken cancellationToken = default
    )
    {
        var request = new MeasureDataRequest { Volume = name ?? "", NodeId = await ResolveNodeAsync(node, cancellationToken) };
        return await Snapshots.MeasureAsync(request, cancellationToken).ToListAsync(cancellationToken);
    }

    /// <summary>Deletes a local volume that nothing uses, so that the next task gets an empty one. The snapshots that you took stay.</summary>
    /// <remarks>
    /// You can call this right after removing a service or a sandbox, because it waits for them to stop. A pool, or a run whose result is
    /// kept, also uses its volumes. If the volume's node is gone for good, remove the node first. A volume with the same name on another
    /// node isn't deleted, and the next run or sandbox uses it.
    /// </remarks>
    /// <param name="name">The exact volume name.</param>
    /// <param name="cancellationToken">Cancels the call. The volume may still be deleted, so retry before you reuse the name.</param>
    /// <returns>False if no node has the volume.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the volume is in use, several nodes have one, or its node is down or didn't confirm the removal.
    /// </exception>
    public virtual Task<bool> RemoveLocalAsync(string name, CancellationToken cancellationToken = default) =>
        RemoveLocalAsync(name, node: null, cancellationToken);

    /// <summary>Like <see cref="RemoveLocalAsync(string, CancellationToken)"/>, but selects the volume's node.</summary>
    /// <param name="name">The exact volume name.</param>
    /// <param name="node">The name or ID of its node, if several have a volume with that name.</param>
    /// <param name="cancellationToken">Cancels the call. The volume may still be deleted, so retry before you reuse the name.</param>
    /// <returns>False if no node has the volume.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: as for the other overload.</exception>
    public virtual async Task<bool> RemoveLocalAsync(string name, string? node, CancellationToken cancellationToken = default)
    {
        VolumeReference volume = await ToReferenceAsync(name, node, cancellationToken);
        RemoveLocalVolumeResponse response = await CallAsync(
            Calls.DataLocations.RemoveVolumeAsync(new() { Name = name, NodeId = volume.NodeId }, cancellationToken: cancellationToken),
            "the leader does not support removing local volumes"
        );
        return response.Existed;
    }

    private async Task<RestoreResult> RestoreAsync(
        VolumeReference volume,
        string id,
        LocalVolumeOptions? options,
        CancellationToken cancellationToken
    )
    {
        var spec = new DataOperationSpec
        {
            RestoreVolume = new VolumeReference { Name = volume.Name },
            TargetNodeId = volume.NodeId,
            SnapshotId = id,
            SkipsUndo = options?.SkipUndo == true,
        };
        return RestoreResult.From(await Snapshots.RunAsync(spec, options?.Progress, cancellationToken));
    }

    private async Task<VolumeReference> ToReferenceAsync(string name, string? node, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return new VolumeReference { Name = name, NodeId = await ResolveNodeAsync(node, cancellationToken) };
    }

    private async Task<string> ResolveNodeAsync(string? node, CancellationToken cancellationToken) =>
        node is null ? "" : (await new NodeOperations(Calls).ResolveAsync(node, cancellationToken)).Id;
}

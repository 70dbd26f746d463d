// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Lists, exports, imports and removes the snapshots of workspaces and volumes. Thread-safe.</summary>
/// <remarks>To take one, call <c>SnapshotAsync</c> on a sandbox or on <see cref="SwarmClient.Volumes"/>.</remarks>
public class SnapshotOperations
{
    private readonly ApiCalls _calls;
    private readonly SnapshotCalls _snapshots;

    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected SnapshotOperations()
        : this(TestDoubles.Calls) { }

    internal SnapshotOperations(ApiCalls calls)
    {
        _calls = calls;
        _snapshots = new SnapshotCalls(calls);
    }

    /// <summary>Lists snapshots, including the automatic ones, and those of workspaces and volumes that were removed.</summary>
    /// <param name="sandboxId">Only those of this workspace.</param>
    /// <param name="volume">Only those of volumes with this name.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The snapshots, oldest first.</returns>
    public virtual Task<IReadOnlyList<DataSnapshot>> ListAsync(
        string? sandboxId = null,
        string? volume = null,
        CancellationToken cancellationToken = default
    ) => ListAsync(new ListSnapshotsRequest { SandboxId = sandboxId ?? "", Volume = volume ?? "" }, cancellationToken);

    /// <summary>Finds a snapshot by its exact ID.</summary>
    /// <returns>The snapshot, or null if there is none.</returns>
    public virtual async Task<DataSnapshot?> FindAsync(string id, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return await ListAsync(new ListSnapshotsRequest { Id = id }, cancellationToken) is [DataSnapshot found] ? found : null;
    }

    /// <summary>Removes a snapshot. Its forks, and the workspaces that went back to it, keep their files.</summary>
    /// <returns>Whether it existed. Nodes free the space in the background.</returns>
    /// <exception cref="SwarmException">It protects a workspace or its volume (FailedPrecondition).</exception>
    public virtual Task<bool> RemoveAsync(string id, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return _snapshots.RemoveAsync(id, cancellationToken);
    }

    /// <summary>Writes a snapshot for <see cref="ImportAsync"/>, with its volumes, and its image unless a registry has that.</summary>
    /// <remarks>
    /// The data is compressed, but not encrypted. It includes a workspace's variables, but not its secrets. It is checksummed. Read-only
    /// and sandbox-only clients can't export.
    /// </remarks>
    /// <param name="id">The snapshot's ID.</param>
    /// <param name="destination">Receives the data, and stays open.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public virtual Task ExportAsync(string id, Stream destination, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return ExportAsync(new DataSnapshot(id), destination, cancellationToken);
    }

    /// <inheritdoc cref="ExportAsync(string, Stream, CancellationToken)"/>
    /// <param name="snapshot">The snapshot, or its <see cref="DataSnapshot.WithoutVolumes"/>.</param>
    /// <param name="destination">Receives the data, and stays open.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public virtual Task ExportAsync(DataSnapshot snapshot, Stream destination, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        ArgumentNullException.ThrowIfNull(destination);
        return SnapshotFile.WriteAsync(
            _snapshots.ExportAsync(snapshot.Id, cancellationToken, snapshot.OmitsVolumes),
            destination,
            cancellationToken
        );
    }

    /// <summary>Stores an exported snapshot under a new ID, in this cluster or another.</summary>
    /// <remarks>A fork gets the mounts and privileges of the original workspace, so import only what you would run.</remarks>
    /// <param name="source">What <c>ExportAsync</c> wrote. It stays open.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="SwarmException">The data is damaged or incomplete (InvalidArgument).</exception>
    public virtual async Task<DataSnapshot> ImportAsync(Stream source, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(source);
        return DataSnapshot.From(await _snapshots.ImportAsync(SnapshotFile.ReadAsync(source, cancellationToken), cancellationToken));
    }

    private async Task<IReadOnlyList<DataSnapshot>> ListAsync(ListSnapshotsRequest request, CancellationToken cancellationToken)
    {
        var found = new List<DataSnapshot>();
        do
        {
            ListSnapshotsResponse page = await SnapshotCalls.CallAsync(
                _calls.Snapshots.ListSnapshotsAsync(request, cancellationToken: cancellationToken)
            );
            found.AddRange(page.Snapshots.Select(DataSnapshot.From));
            request = request.WithPageToken(page.NextPageToken);
        } while (request.PageToken.Length > 0);
        return [.. found.OrderBy(static snapshot => snapshot.CreatedAt)];
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Client;

/// <content>Snapshots, which need <c>SuspendWhenIdle</c>.</content>
public partial class Sandbox
{
    /// <summary>Gets what its files would survive, as last known. <see cref="RefreshAsync"/> updates it.</summary>
    public virtual SandboxProtection Protection =>
        Info.Protection is { } known
            ? new((ProtectionLevel)known.Level, known.Message, known.Snapshot is null ? null : DataSnapshot.From(known.Snapshot))
            : new(
                ProtectionLevel.None,
                CanSuspend ? "the leader does not support snapshots" : "it was created without SuspendWhenIdle",
                null
            );

    /// <summary>Describes a fork: a new workspace with a snapshot's files, and the settings of the one that it was taken of.</summary>
    /// <remarks>
    /// You can add labels, but change nothing else. In place of each local named volume that the original writes to, the fork gets a new one.
    /// </remarks>
    /// <param name="snapshot">A snapshot of a workspace.</param>
    /// <returns>A builder for <see cref="SandboxOperations.GetOrCreateAsync"/> or <see cref="SandboxOperations.CreateAsync(SandboxBuilder, CancellationToken)"/>.</returns>
    public static SandboxBuilder FromSnapshot(DataSnapshot snapshot)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        return SandboxBuilder.ForSnapshot(snapshot.Id);
    }

    /// <summary>Takes a snapshot of its files, apart from named volumes. Running programs are frozen meanwhile, and their memory is not saved.</summary>
    /// <remarks>
    /// While programs are frozen, a health check can fail, and a new command waits up to 15 seconds and then throws Aborted. Sockets are
    /// not saved. With the vfs storage driver, the first snapshot also holds the image's files. Under gVisor, each one holds all files.
    /// </remarks>
    /// <param name="name">A name to recognize the snapshot by.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The snapshot, which a second node also has if there is one. It stays until you remove it, even without the sandbox.</returns>
    /// <exception cref="SwarmException">
    /// It was created without <c>SuspendWhenIdle</c> (FailedPrecondition), or has too many snapshots or too little space (ResourceExhausted).
    /// </exception>
    public virtual async Task<DataSnapshot> SnapshotAsync(string? name = null, CancellationToken cancellationToken = default) =>
        DataSnapshot.From(await Session.SnapshotAsync(name ?? "", cancellationToken));

    /// <summary>Stops its programs, replaces its files with a snapshot's, and starts it again. Its named volumes don't change.</summary>
    /// <remarks>This also revives a lost workspace. If the restore fails, the workspace keeps the files that it had.</remarks>
    /// <param name="snapshot">A snapshot of this workspace, or of another one.</param>
    /// <param name="cancellationToken">Cancels the wait. The restore may still happen, at the latest with the next use.</param>
    /// <returns>A task that completes when the sandbox is ready.</returns>
    /// <exception cref="SwarmException">Its node is down and may still be running it (FailedPrecondition), or the restore failed.</exception>
    public virtual Task RestoreAsync(DataSnapshot snapshot, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        return Session.RestoreAsync(snapshot.Id, cancellationToken);
    }
}

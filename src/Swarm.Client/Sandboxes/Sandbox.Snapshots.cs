// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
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
    /// You can add labels, but change nothing else. In place of each local named volume that the original writes to, the fork gets an
    /// anonymous one. That has the original's files if the snapshot does.
    /// </remarks>
    /// <param name="snapshot">A snapshot of a workspace.</param>
    /// <returns>A builder for <see cref="SandboxOperations.GetOrCreateAsync"/> or <see cref="SandboxOperations.CreateAsync(SandboxBuilder, CancellationToken)"/>.</returns>
    public static SandboxBuilder FromSnapshot(DataSnapshot snapshot)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        return SandboxBuilder.ForSnapshot(snapshot);
    }

    /// <summary>Takes a snapshot of its files, with the named volumes that only it writes to. Running programs are frozen meanwhile.</summary>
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

    /// <summary>Stops its programs, replaces its files and its own named volumes with a snapshot's, and starts it again.</summary>
    /// <remarks>
    /// This also revives a lost workspace. If the restore fails, the workspace keeps the files that it had. A volume that anything else has
    /// written to since the snapshot stays as it is.
    /// </remarks>
    /// <param name="snapshot">A snapshot of this workspace, or of another one.</param>
    /// <param name="cancellationToken">Cancels the restore, unless it has already taken effect.</param>
    /// <returns>The snapshot that undoes the restore, once the sandbox is ready.</returns>
    /// <exception cref="SwarmException">
    /// The snapshot has another image, or the sandbox's node is down and has its only copy (FailedPrecondition). Or the restore failed.
    /// </exception>
    public virtual Task<RestoreResult> RestoreAsync(DataSnapshot snapshot, CancellationToken cancellationToken = default) =>
        RestoreAsync(snapshot, new RestoreOptions(), cancellationToken);

    /// <inheritdoc cref="RestoreAsync(DataSnapshot, CancellationToken)"/>
    /// <param name="snapshot">A snapshot of this workspace, or of another one.</param>
    /// <param name="options">Whether to accept another image, and whether to keep the current files.</param>
    /// <param name="cancellationToken">Cancels the restore, unless it has already taken effect.</param>
    public virtual Task<RestoreResult> RestoreAsync(
        DataSnapshot snapshot,
        RestoreOptions options,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        ArgumentNullException.ThrowIfNull(options);
        var spec = new DataOperationSpec
        {
            SnapshotId = snapshot.Id,
            OmitsVolumes = snapshot.OmitsVolumes,
            AllowsImageChange = options.AllowImageChange,
            SkipsUndo = options.SkipUndo,
        };
        return Session.RestoreAsync(spec, cancellationToken);
    }

    /// <summary>Restarts it in a new container from another image. It keeps its ID, its settings and its named volumes.</summary>
    /// <remarks>
    /// All other files, and the results of its commands, are kept only in the returned snapshot. If the new container can't be created,
    /// nothing changes. Afterward, <see cref="SandboxOperations.GetOrCreateAsync"/> accepts its spec with the new image or the first one.
    /// </remarks>
    /// <param name="image">The image, which its node pulls if it lacks it. The workspace's credentials apply if the registry is the same.</param>
    /// <param name="cancellationToken">Cancels the change, unless it has already taken effect.</param>
    /// <returns>The workspace as it was. That stays until you remove it or the workspace. After another change, it lasts like an undo.</returns>
    /// <exception cref="SwarmException">The image isn't available, or the current files can't be saved.</exception>
    public virtual async Task<DataSnapshot> ChangeImageAsync(string image, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(image);
        return (await Session.RestoreAsync(new DataOperationSpec { Image = image }, cancellationToken)).Undo!;
    }
}

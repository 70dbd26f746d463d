// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft;

namespace Swarm.Simulation;

/// <summary>The storage of a member. It also records all writes in the <see cref="ShadowLog"/>.</summary>
internal sealed class ShadowStorage(IRaftStorage disk, ShadowLog shadow) : IRaftStorage
{
    public void Write(ReadOnlySpan<Ready> batches)
    {
        shadow.BeginWrite(batches);
        disk.Write(batches);
        shadow.EndWrite(batches);
    }

    public IRaftSnapshotWriter CreateSnapshot(SnapshotMetadata snapshot) => disk.CreateSnapshot(snapshot);

    public void InstallSnapshot(SnapshotMetadata snapshot, HardState? hardState)
    {
        shadow.BeginInstall();
        disk.InstallSnapshot(snapshot, hardState);
        shadow.EndInstall(snapshot, hardState);
    }

    public Stream? OpenSnapshot(SnapshotMetadata snapshot) => disk.OpenSnapshot(snapshot);

    public void Compact(ulong keepFrom) => disk.Compact(keepFrom);
}

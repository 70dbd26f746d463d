// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Dashboard.Contract;

namespace Swarm.Dashboard.Rows;

/// <summary>Builds the rows of local volumes.</summary>
internal static class VolumeRows
{
    private const int MaxUsers = 10;

    public static VolumeCopy Create(LocalVolume volume) =>
        new(
            volume.NodeId,
            volume.Node,
            volume.Slots,
            [.. volume.Users.Take(MaxUsers).Select(static user => new VolumeUserRow(RowText.Of(user.Kind), user.Name, user.IsSuspended))]
        )
        {
            MoreUsers = Math.Max(0, volume.Users.Count - MaxUsers),
            IsNodeLost = volume.IsNodeLost,
            IsLastCopy = volume.IsLastCopy,
            SavedAt = volume.Snapshot?.CreatedAt,
            SavedOn = volume.Snapshot?.NodeIds ?? [],
            IsSnapshotCurrent = volume.IsSnapshotCurrent,
        };
}

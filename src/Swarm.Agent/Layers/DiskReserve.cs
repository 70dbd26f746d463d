// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Layers;

/// <summary>Free space that bulk data must leave, because task states and the Raft log share its disk.</summary>
/// <param name="MaxBytes">The reserve on a large disk.</param>
/// <param name="Percent">The reserve on a small disk.</param>
internal sealed record DiskReserve(long MaxBytes, int Percent)
{
    public static DiskReserve ForOutput { get; } = new(256 << 20, 10);

    /// <summary>Gets the reserve for layers, which stop first so that commands can still keep their output.</summary>
    public static DiskReserve ForLayers { get; } = new(1 << 30, 15);

    public bool HasRoom(string directory, long bytes)
    {
        // DriveInfo rejects UNC paths.
        if (directory[0] == '\\')
        {
            return true;
        }

        var drive = new DriveInfo(directory);
        return drive.AvailableFreeSpace - bytes >= Math.Min(MaxBytes, drive.TotalSize * Percent / 100);
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Raft.Storage;

namespace Swarm.Tests;

/// <summary>Describes the corruption of one file on a simulated disk.</summary>
/// <param name="File">The file path.</param>
/// <param name="Kind">The kind of corruption.</param>
/// <param name="MayBeUndetectable">
/// Whether this is the one documented case that recovery can miss: after a power failure, the tail of the log is altered but the file
/// length is not. This is indistinguishable from a torn write.
/// </param>
internal sealed record DiskCorruption(string File, FileCorruption Kind, bool MayBeUndetectable)
{
    /// <summary>Corrupts a random file belonging to a stopped process.</summary>
    public static DiskCorruption Inject(
        SimulatedDisk disk,
        string[] directories,
        SimulatedDisk earlier,
        bool afterPowerFailure,
        SeededRandom random
    )
    {
        string[] files = [.. directories.SelectMany(directory => disk.List(directory).Select(name => $"{directory}/{name}"))];
        string? last = files.LastOrDefault(static file => file.EndsWith(".log", StringComparison.Ordinal));
        string file = last is not null && random.Next(2) == 0 ? last : files[random.Next(files.Length)];
        FileCorruption[] kinds = Enum.GetValues<FileCorruption>();
        FileCorruption kind = kinds[random.Next(kinds.Length)];

        // Unless power was lost, the operating system would have flushed its cache to disk.
        foreach (string name in files)
        {
            using IBlockFile cached = disk.Open(name, writable: true);
            cached.Flush();
        }

        disk.Corrupt(file, kind, earlier);
        return new DiskCorruption(
            file,
            kind,
            afterPowerFailure && file == last && kind is not (FileCorruption.Truncated or FileCorruption.Deleted)
        );
    }
}

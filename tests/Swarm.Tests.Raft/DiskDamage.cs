// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;
using Swarm.Raft.Storage;

namespace Swarm.Tests;

/// <summary>Damage to one file of a simulated disk.</summary>
/// <param name="File">The path of the file.</param>
/// <param name="Kind">The kind of the damage.</param>
/// <param name="MayBeUndetectable">
/// True for the only damage that a start can miss, as the page of guarantees says: the power fails, and then the last writes of the log are
/// changed, but not the length of their file. This looks like writes that were never completed.
/// </param>
internal sealed record DiskDamage(string File, FileDamage Kind, bool MayBeUndetectable)
{
    /// <summary>Damages one file of a process that has ended.</summary>
    public static DiskDamage Cause(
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
        FileDamage[] kinds = Enum.GetValues<FileDamage>();
        FileDamage kind = kinds[random.Next(kinds.Length)];

        // Without a power failure, the system writes its cache to the disk.
        foreach (string name in files)
        {
            using IBlockFile cached = disk.Open(name, writable: true);
            cached.Flush();
        }

        disk.Damage(file, kind, earlier);
        return new DiskDamage(file, kind, afterPowerFailure && file == last && kind is not (FileDamage.Shortened or FileDamage.Deleted));
    }
}

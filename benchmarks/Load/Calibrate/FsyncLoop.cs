// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Load.Calibrate;

/// <summary>Measures durable 4 KiB writes (fdatasync) to a preallocated file, the lower bound for a log append.</summary>
internal static class FsyncLoop
{
    private const int Bytes = 4096;
    private const int FileMiB = 64;

    public static void Print(TimeSpan time, string directory)
    {
        string path = Path.Combine(directory, $"calibrate-{Environment.ProcessId}");
        using IBlockFile file = IBlockFileSystem.Default.Create(path);
        try
        {
            for (int i = 0; i < FileMiB; i++)
            {
                file.WriteAt((long)i << 20, new byte[1 << 20]);
            }

            file.Flush();
            byte[] block = new byte[Bytes];
            new Random(1).NextBytes(block);
            long offset = 0;
            Row.Measure("disk, 4 KiB written and fdatasync", time, () =>
            {
                file.WriteAt(offset, block);
                file.Flush();
                offset = (offset + Bytes) % ((long)FileMiB << 20);
            });
        }
        finally
        {
            File.Delete(path);
        }
    }
}

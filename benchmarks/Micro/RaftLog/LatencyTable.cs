// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Swarm.Raft;
using Swarm.Raft.Storage;

namespace Micro.RaftLog;

/// <summary>
/// Measures latency percentiles for durable appends and for raw system calls that write the same bytes. The two are interleaved, because
/// only paired measurements are comparable on a busy machine.
/// </summary>
internal static class LatencyTable
{
    private const int Bytes = 512;

    internal static void Print(int seconds)
    {
        Console.WriteLine("| batch | what | appends/s | entries/s | p50 us | p90 us | p99 us |\n|---|---|---|---|---|---|---|");
        foreach (int batch in (int[])[1, 16, 128])
        {
            string directory = Path.Combine(BenchmarkDisk.Root, $"raft-latency-{Environment.ProcessId}-{batch}");
            try
            {
                Measure(directory, batch, TimeSpan.FromSeconds(seconds));
            }
            finally
            {
                Directory.Delete(directory, recursive: true);
            }
        }
    }

    internal static AesGcmLogCipher? Cipher(bool encrypted) =>
        encrypted ? new AesGcmLogCipher(1, new byte[AesGcmLogCipher.KeyBytes]) : null;

    private static void Measure(string directory, int batch, TimeSpan duration)
    {
        using RaftDisk disk = Open(directory, "plain", encrypted: false);
        using RaftDisk secret = Open(directory, "encrypted", encrypted: true);
        byte[] raw = new byte[batch * (Bytes + 16)];
        new Random(1).NextBytes(raw);
        using IBlockFile floor = IBlockFileSystem.Default.Create(Path.Combine(directory, "floor"));
        for (int i = 0; i < 64; i++)
        {
            floor.WriteAt((long)i << 20, new byte[1 << 20]);
        }

        floor.Flush();
        var entries = new LogEntry[batch];
        var ours = new List<double>(1 << 20);
        var encryptedOnes = new List<double>(1 << 20);
        var bare = new List<double>(1 << 20);
        ulong last = 0;
        long offset = 0;
        ulong snapshot = 0;
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < duration; )
        {
            long before = Stopwatch.GetTimestamp();
            for (int i = 0; i < batch; i++)
            {
                entries[i] = new LogEntry(1, ++last, raw.AsMemory(0, Bytes));
            }

            disk.Write(entries, new HardState(1, 1, last));
            disk.Sync();
            ours.Add(Stopwatch.GetElapsedTime(before).TotalMicroseconds);

            before = Stopwatch.GetTimestamp();
            secret.Write(entries, new HardState(1, 1, last));
            secret.Sync();
            encryptedOnes.Add(Stopwatch.GetElapsedTime(before).TotalMicroseconds);

            before = Stopwatch.GetTimestamp();
            offset = offset + raw.Length > 64 << 20 ? 0 : offset;
            floor.WriteAt(offset, raw);
            floor.Flush();
            offset += raw.Length;
            bare.Add(Stopwatch.GetElapsedTime(before).TotalMicroseconds);

            // Preallocate segments and take snapshots as in production, but outside the timed section.
            if ((last - snapshot) * Bytes > 32 << 20)
            {
                snapshot = last;
                Compact(disk, last);
                Compact(secret, last);
            }
        }

        Row(batch, "log", ours);
        Row(batch, "log, encrypted", encryptedOnes);
        Row(batch, "bare calls", bare);
    }

    private static RaftDisk Open(string directory, string name, bool encrypted) =>
        RaftDisk.Open(
            new RaftDiskOptions { Directory = Path.Combine(directory, name), Cipher = Cipher(encrypted) },
            new LogIdentity("bench", 1),
            out _
        );

    private static void Compact(RaftDisk disk, ulong last)
    {
        var metadata = new SnapshotMetadata(last, 1, new ConfState([1]));
        using (SnapshotWriteStream writer = disk.BeginSnapshot(metadata))
        {
            writer.Complete();
        }

        disk.UseSnapshot(metadata);
        while (disk.Maintain()) { }
    }

    private static void Row(int batch, string what, List<double> times)
    {
        double rate = times.Count / (times.Sum() / 1e6);
        times.Sort();
        double At(int percent) => times[(int)((long)times.Count * percent / 100)];
        Console.WriteLine($"| {batch} | {what} | {rate:N0} | {rate * batch:N0} | {At(50):N0} | {At(90):N0} | {At(99):N0} |");
    }
}

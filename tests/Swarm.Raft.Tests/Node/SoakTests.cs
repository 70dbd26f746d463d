// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Node;

/// <summary>
/// Writes 1 MiB entries to a real disk with encryption and the default options, so a snapshot is due every 64 entries. Snapshots must not
/// block the writer or the log, and memory and disk usage must stay flat. Runs for a few seconds by default; <c>eng/checks/soak.sh raft</c>
/// runs it for any duration. Runs in isolation because it measures the whole process.
/// </summary>
[Collection(nameof(SoakTests))]
[CollectionDefinition(nameof(SoakTests), DisableParallelization = true)]
[Level(TestLevel.Long)]
public sealed class SoakTests(ITestOutputHelper output) : IDisposable
{
    private const int EntryBytes = 1024 * 1024;
    private const int InFlight = 4;
    private const int MinSnapshots = 4;
    private const long Mebibyte = 1024 * 1024;

    // Memory in use, excluding log entries: the state and the disk buffers. The GC also holds on to some unused memory for a while.
    private const long MaxInUse = 128;
    private const long MaxHeap = 1024;
    private const long MaxResident = 1280;

    // Disk usage: the segments, the preallocated segment and two snapshots.
    private const long MaxDisk = 640;

    private static readonly string? Minutes = Environment.GetEnvironmentVariable("SWARM_RAFT_SOAK_MINUTES");

    // Only checked by eng/checks/soak.sh raft, because tests must not depend on machine speed.
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(2);
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-raft-soak-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task Snapshots_WhileEntriesOfOneMebibyteAreWritten_StopNothing_MemoryAndDiskStayFlat()
    {
        TimeSpan time = TimeSpan.FromMinutes(double.Parse(Minutes ?? "0", CultureInfo.InvariantCulture));

        // Memory still held by earlier tests in this process.
        long elsewhere = GC.GetTotalMemory(forceFullCollection: true) / Mebibyte;
        var first = RaftInitialState.Bootstrap(new ConfChange(ConfChangeType.AddNode, 1));
        using var cipher = new AesGcmLogCipher(1, new byte[AesGcmLogCipher.KeyBytes]);
        using RaftDisk disk = RaftDisk.Open(
            new RaftDiskOptions { Directory = _directory, Cipher = cipher },
            new LogIdentity("soak", 1),
            out _
        );
        disk.Write(first.Entries.Span, first.HardState);
        disk.Sync();
        var workQueues = RaftWorkQueues.CreateDedicated(1);
        var machine = new SoakMachine(32);
        await using var node = new RaftNode(
            new RaftNodeOptions { Core = { Id = 1, Seed = 1 } },
            first,
            new RaftNodeDependencies
            {
                Storage = new RaftDiskStorage(disk, workQueues.Snapshots, workQueues.Storage),
                StateMachine = machine,
                Transport = new Nowhere(),
                WorkQueues = workQueues,
            }
        );
        node.Start();
        node.Campaign();
        while (node.LeadingTerm == 0)
        {
            await node.ReadBarrierAsync(TestContext.Current.CancellationToken);
        }

        var samples = new List<Sample>();
        var clock = Stopwatch.StartNew();
        var waiting = new Queue<(Task Answer, TimeSpan Since)>();
        TimeSpan longest = TimeSpan.Zero;
        TimeSpan next = TimeSpan.Zero;
        long entries = 0;
        var sample = new Sample();
        Say($"{"time", 8} {"entries", 9} {"snapshots", 9} {"longest ms", 10} {"heap MiB", 9} {"RSS MiB", 8} {"disk MiB", 9}");
        while (clock.Elapsed < time || machine.Snapshots < MinSnapshots)
        {
            byte[] data = GC.AllocateUninitializedArray<byte>(EntryBytes);
            data.AsSpan().Fill((byte)entries);
            waiting.Enqueue((node.ProposeAsync(data, TestContext.Current.CancellationToken), clock.Elapsed));
            entries++;
            if (waiting.Count == InFlight)
            {
                (Task answer, TimeSpan since) = waiting.Dequeue();
                await answer;
                TimeSpan took = clock.Elapsed - since;
                longest = took > longest ? took : longest;
            }

            if (clock.Elapsed >= next)
            {
                sample = sample.With(_directory);
                next += time > TimeSpan.FromMinutes(1) ? TimeSpan.FromSeconds(5) : TimeSpan.FromMilliseconds(100);
            }

            if (sample.Count == 6)
            {
                samples.Add(sample);
                Say($"{clock.Elapsed:mm\\:ss\\.f} {entries, 9} {machine.Snapshots, 9} {longest.TotalMilliseconds, 10:0.0} {sample}");
                sample = new Sample();
            }
        }

        foreach ((Task answer, _) in waiting)
        {
            await answer;
        }

        waiting.Clear();

        // Log length depends on disk speed, because writes continue during a snapshot. The last snapshot may still be in progress and
        // holding its buffers.
        long inLog = 0,
            inUse = 0;
        await Eventually.TrueAsync("unused memory is released", async () =>
        {
            RaftStatus status = await node.GetStatusAsync();
            inLog = (long)(status.LastIndex + 1 - status.FirstIndex) * EntryBytes / Mebibyte;
            inUse = (GC.GetTotalMemory(forceFullCollection: true) / Mebibyte) - elsewhere;
            return inUse < inLog + MaxInUse;
        });
        Say(
            $"{entries / clock.Elapsed.TotalSeconds:0} entries/s; {inUse} MiB are in use, {inLog} MiB of them in the log"
                + $" ({elsewhere} MiB in other places)"
        );
        Say($"{machine.AppliedMeanwhile} of {entries} were applied while one of {machine.Snapshots} snapshots was written");
        Assert.True(Minutes is null || longest < MaxDelay, $"a proposal took {longest}");
        Assert.True(
            machine.AppliedMeanwhile > machine.Snapshots,
            $"{machine.AppliedMeanwhile} entries were applied during {machine.Snapshots} snapshots"
        );
        Assert.All(samples, static s => Assert.True(s is { Heap: < MaxHeap, Resident: < MaxResident, Disk: < MaxDisk }, s.ToString()));
        if (time >= TimeSpan.FromMinutes(2))
        {
            // Catch slow growth too: the last third must not use more than the middle third.
            Sample[] before = [.. samples.Skip(samples.Count / 3).Take(samples.Count / 3)];
            Sample[] after = [.. samples.Skip(samples.Count * 2 / 3)];
            Assert.True(after.Average(static s => s.Heap) < (1.2 * before.Average(static s => s.Heap)) + 16, "the heap grows");
            Assert.True(after.Average(static s => s.Resident) < (1.2 * before.Average(static s => s.Resident)) + 16, "the process grows");
            Assert.True(after.Average(static s => s.Disk) < (1.2 * before.Average(static s => s.Disk)) + 16, "the disk fills");
        }
    }

    private void Say(string line)
    {
        if (Minutes is null)
        {
            output.WriteLine(line);
        }
        else
        {
            Console.WriteLine(line);
        }
    }

    /// <summary>The peak of several measurements, in MiB.</summary>
    private readonly record struct Sample(int Count, long Heap, long Resident, long Disk)
    {
        public Sample With(string directory)
        {
            using var self = Process.GetCurrentProcess();
            long disk = new DirectoryInfo(directory).EnumerateFiles().Sum(static f => Length(f));
            return new Sample(
                Count + 1,
                Math.Max(Heap, GC.GetTotalMemory(forceFullCollection: false) / Mebibyte),
                Math.Max(Resident, self.WorkingSet64 / Mebibyte),
                Math.Max(Disk, disk / Mebibyte)
            );
        }

        public override string ToString() => $"{Heap, 9} {Resident, 8} {Disk, 9}";

        private static long Length(FileInfo file)
        {
            try
            {
                return file.Length;
            }
            catch (FileNotFoundException)
            {
                // The file was just deleted.
                return 0;
            }
        }
    }

    private sealed class Nowhere : IRaftTransport
    {
        public void Send(ReadOnlySpan<RaftMessage> messages)
        {
            // There are no other members.
        }

        public void SendSnapshot(RaftMessage message, Func<Stream?> open) =>
            throw new InvalidOperationException("there are no other members");
    }
}

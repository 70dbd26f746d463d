// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;

namespace Swarm.Jobs.Tests;

/// <summary>Queue limits protect a manager only if it retains little more than the jobs that they count.</summary>
public sealed class ManagerMemoryTests : IDisposable
{
    private const long Memory = 192L * 1024 * 1024;

    private readonly ClaimWorld _world = new() { MemoryLimit = Memory };

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Backlog_HasEnded_NoPartKeepsAStateWithIt()
    {
        _world.Start().Call(0, static c => c.Manager.PauseKindAsync("mail"));
        EnqueueLargeJobs();
        _world.Stop(_world.Machines[2]);
        _world.Start(_world.Machines[2]);
        _world.RunFor(10);
        _world.TrustWorkers().RunFor(1);
        WeakReference[] states = ReferenceStates();

        _world.Call(0, static c => c.Manager.ResumeKindAsync("mail"));
        _world.RunFor(10);

        // The watch history retains the most recent changes.
        EnqueueLargeJobs();
        _world.RunFor(10);
        GC.Collect();

        Assert.Empty(_world.Claims("job/mail"));
        Assert.DoesNotContain(states, static state => state.IsAlive);
    }

    [Fact]
    public void Restart_KeepsNoEntriesOfTheLog_BesideThoseOfRaft()
    {
        _world.Start(hosts: 1).Enqueue("before");
        _world.Kill(_world.Leader);

        _world.Start(_world.Machines[0]);
        _world.RunFor(2);

        Assert.True(_world.Leader.Node.Manager!.Consensus.Disk.Initial.Entries.IsEmpty);
    }

    [Fact]
    public void SilentFollower_GetsOnlyEntriesThatTheLeaderKeepsAnyway()
    {
        Raft.RaftNodeOptions options = _world.Start(hosts: 1).Leader.Node.Manager!.Consensus.Options.Node;

        Assert.InRange(options.Core.MaxInflightBytes, 1, options.KeepBytes);
    }

    [Fact]
    public void GroupAndPartition_CountWithTheirIndexes()
    {
        _world.Start(hosts: 1).Call(0, static c => c.Manager.PauseKindAsync("mail"));
        _world.Enqueue("a", new() { UniqueKey = "a" });
        long plain = ClaimRecords.GetCounters(_world.State).JobBytes;

        _world.Enqueue(
            "b",
            new EnqueueOptions
            {
                UniqueKey = "b",
                Group = "g",
                Partition = "p",
            }
        );

        Assert.InRange(ClaimRecords.GetCounters(_world.State).JobBytes - plain, 2 * plain, 3 * plain);
    }

    private void EnqueueLargeJobs() =>
        _world.Call(0, static c => c.Jobs.EnqueueManyAsync(Enumerable.Repeat(new Mail(new string('x', 50_000)), 100)));

    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference[] ReferenceStates() =>
        [.. _world.Machines.Select(static m => new WeakReference(m.Node.Manager!.Writer.Committed))];
}

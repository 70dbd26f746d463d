// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs.Tests;

/// <summary>Counts what individual jobs cost in an otherwise idle cluster.</summary>
public sealed class JobCostTests(ITestOutputHelper output) : IDisposable
{
    private const int Jobs = 100;
    private readonly ClaimWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void FiftyJobsInASecond_NeedOneLogEntryEach_AndFewMessages()
    {
        _world.Start().RunFor(20);
        int follower = _world.Machines.FindIndex(machine => machine != _world.Leader);
        ulong index = _world.State.Index;
        long messages = _world.Network.Sent;
        long steps = _world.Loop.Steps;

        for (int i = 0; i < Jobs; i++)
        {
            string id = $"job-{i}";
            _ = _world.Begin(follower, c => c.Jobs.EnqueueAsync(new Mail(id)));
            _world.RunFor(0.02);
        }

        _world.RunFor(0.2);

        double perJob = (double)(_world.Network.Sent - messages) / Jobs;
        long stepsPerJob = (_world.Loop.Steps - steps) / Jobs;
        output.WriteLine($"{_world.State.Index - index} entries, and {perJob} messages and {stepsPerJob} steps for each job");
        Assert.Equal(Jobs, _world.Mails.Count);
        Assert.InRange((int)(_world.State.Index - index), Jobs, Jobs + 5);

        // Placement is random, and jobs on the leader cost less. Seeds range from 25 to 29 messages, and from 145 to 154 steps.
        Assert.InRange(perJob, 1, 29);
        Assert.InRange(stepsPerJob, 1, 155);
        Assert.All(_world.Machines, machine => Assert.Equal(_world.State.Index, machine.Node.Manager!.Writer.Committed.Index));
    }

    [Fact]
    public void BulkEnqueue_StoresEachJobOnce_AndLetsRunningJobsKeepUp()
    {
        const int Count = 3_000;
        _world.Start().RunFor(20);

        _world.Call(0, static c => c.Jobs.EnqueueManyAsync(Enumerable.Range(0, Count).Select(static i => new Mail($"job-{i}"))));
        int startedMeanwhile = _world.Mails.Count;
        _world.Until(() => _world.Mails.Count >= Count);
        _world.RunFor(2);

        output.WriteLine($"{startedMeanwhile} jobs started during the enqueue");
        Assert.InRange(startedMeanwhile, Count / 20, Count);
        Assert.Equal((Count, Count), (_world.Mails.Count, _world.Mails.DistinctBy(static run => run.To).Count()));
    }
}

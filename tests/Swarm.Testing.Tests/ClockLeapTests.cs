// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Testing.Tests;

/// <summary>Tests changing the system clock while a cluster is running. Timers and restart delays must be unaffected.</summary>
public sealed class ClockLeapTests
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250);
    private readonly Machine _machine = new();

    [Theory(Timeout = 60_000)]
    [InlineData(1)]
    [InlineData(-1)]
    [InlineData(24)]
    [InlineData(-24)]
    public async Task ClockLeaps_WhileATaskWaitsForItsRestart_NothingElseIsRestartedAndItIsNotLate(int hours)
    {
        var options = new TestClusterOptions { Time = _machine, Advance = _machine.Hands.Advance };
        await using TestCluster cluster = await TestCluster.StartAsync(options);
        await cluster.Client.Services.CreateAsync(TestWorkload.Service("web", 6));
        await cluster.ConvergeAsync();
        ClusterTask[] before = [.. cluster.State.All<ClusterTask>()];
        Assert.True(cluster.Workload.Fail(before[0].Id));
        await cluster.WaitUntilAsync(
            "the manager knows the failure",
            s => s.Get<ClusterTask>(before[0].Id)!.Status.State == TaskState.Failed,
            TimeSpan.FromSeconds(2)
        );

        _machine.Leap(TimeSpan.FromHours(hours));

        await cluster.ConvergeAsync(TimeSpan.FromSeconds(10));
        for (TimeSpan passed = TimeSpan.Zero; passed < TimeSpan.FromMinutes(2); passed += Step)
        {
            TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
            await cluster.AdvanceAsync(Step);
            Assert.All(cluster.State.All<Node>(), n => Assert.Equal(NodeStatus.Types.State.Ready, n.Status.State));
        }

        Assert.Equal(7, cluster.Workload.Started);
        Assert.All(before[1..], t => Assert.Equal(TaskState.Running, cluster.State.Get<ClusterTask>(t.Id)!.Status.State));
    }

    [Fact]
    public async Task ClockLeapsAhead_InAQuietCluster_TheJobRunsAtItsTime()
    {
        var options = new TestClusterOptions { Time = _machine, Advance = _machine.Hands.Advance };
        await using TestCluster cluster = await TestCluster.StartAsync(options);
        ServiceSpec spec = Swarm.Core.ServiceBuilder.ReplicatedBatchJob("night").Work("night").Schedule("30 3 * * *");
        string id = (await cluster.Client.Services.CreateAsync(spec)).Id;

        _machine.Leap(new TimeSpan(3, 29, 50));

        await cluster.WaitUntilAsync(
            "the run has started",
            s => s.Get<Service>(id)!.JobStatus.LastExecution is not null,
            TimeSpan.FromMinutes(1)
        );
    }

    // A machine whose wall clock can jump, while its timers and timestamps stay monotonic.
    private sealed class Machine : TimeProvider
    {
        private long _set;

        public FakeTimeProvider Hands { get; } = new(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));

        public override long TimestampFrequency => Hands.TimestampFrequency;

        public void Leap(TimeSpan by) => Interlocked.Add(ref _set, by.Ticks);

        public override DateTimeOffset GetUtcNow() => Hands.GetUtcNow().AddTicks(Interlocked.Read(ref _set));

        public override long GetTimestamp() => Hands.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            Hands.CreateTimer(callback, state, dueTime, period);
    }
}

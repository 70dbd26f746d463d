// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Hosting.Tests.Load;

public sealed class LoadMachineTests
{
    private readonly LoadMachine _machine = new();

    [Theory]
    [InlineData(0.9, 0.9, 1, 0.4, 10, "")]
    [InlineData(2, 0, 0.01, 0, 0, "work has been waiting 2.0 s for the thread pool because application code is blocking its threads")]
    [InlineData(2, 0, 0.9, 0, 0, "because its threads are CPU-bound")]
    [InlineData(2, 0, 0.1, 0, 10, "because the process has reached its CPU limit")]
    [InlineData(0, 3, 0, 0, 0, "has been waiting 3.0 s for the disk")]
    [InlineData(2, 3, 1, 0.8, 10, "the garbage collector paused this process for 0.8 s")]
    public void Sample_NamesTheCause(double pool, double write, double cpu, double gc, long throttled, string expected)
    {
        Add(pool, write, new ProcessUsage(TimeSpan.FromSeconds(cpu), TimeSpan.FromSeconds(gc), throttled));

        Assert.Equal(expected.Length == 0, _machine.Current.IsHealthy);
        Assert.Contains(expected, _machine.Current.Problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0.9, 0.1, "is blocking its threads")]
    [InlineData(0.05, 1, "are CPU-bound")]
    public void StatesOfTheThreads_CountMoreThanTheCpuTime(double cpu, double runnable, string expected)
    {
        Add(2, used: new ProcessUsage(TimeSpan.FromSeconds(cpu), TimeSpan.Zero, 0) { RunnableShare = runnable });

        Assert.Contains(expected, _machine.Current.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Host_IsWellAgain_AfterFiveGoodSamplesInARow()
    {
        double[] delays = [2, 0, 0, 0, 0, 2, 0, 0, 0, 0];
        foreach (double delay in delays)
        {
            Add(delay);
            Assert.Equal(Overload.ThreadPool, _machine.Current.Cause);
        }

        Add(0);

        Assert.True(_machine.Current.IsHealthy);
    }

    [Fact]
    public void Cause_ChangesForOneSample_TheFirstOneStays()
    {
        Add(2, used: new ProcessUsage(TimeSpan.FromSeconds(1), TimeSpan.Zero, 0));

        Add(3);

        Assert.Equal((Overload.Cpu, 3), (_machine.Current.Cause, _machine.Current.Last.PoolDelay.Seconds));
    }

    [Theory]
    [InlineData(3, 0, "the garbage collector")]
    [InlineData(0, 20, "its CPU limit")]
    [InlineData(0, 0, "A debugger")]
    public void Pause_NamesTheCause(double gc, long throttled, string expected) =>
        Assert.Contains(
            expected,
            LoadMachine.DescribePause(TimeSpan.FromSeconds(4), new ProcessUsage(TimeSpan.Zero, TimeSpan.FromSeconds(gc), throttled)),
            StringComparison.Ordinal
        );

    private void Add(double pool, double write = 0, ProcessUsage used = default) =>
        _machine.Add(new LoadSample(TimeSpan.FromSeconds(1), used, TimeSpan.FromSeconds(pool), TimeSpan.FromSeconds(write)));
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Requests;
using Swarm.Api.Ext;
using Swarm.Runtime;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests.Requests;

public sealed class UsageRatesTests
{
    private readonly UsageRates _rates = new();

    [Fact]
    public void Update_NewTask_IsMissingUntilItsSecondMeasurement()
    {
        Assert.Empty(Update(0, ("t1", 0)));
        Assert.Equal(["t1"], Update(1, ("t1", 0), ("t2", 0)).Select(static t => t.TaskId));
        Assert.Equal(["t1", "t2"], Update(2, ("t1", 0), ("t2", 0)).Select(static t => t.TaskId));
    }

    [Fact]
    public void Update_TaskEnds_IsRemoved()
    {
        Update(0, ("t1", 0));
        Update(1);

        Assert.Empty(Update(2, ("t1", 5)));
    }

    [Theory]
    [InlineData(10, 30, 10, 2_000_000_000)]
    [InlineData(10, 11, 4, 250_000_000)]
    [InlineData(10, 4, 1, 0)] // A process exited and took its CPU time with it.
    public void Update_ProcessorTime_IsDividedByTheElapsedTime(int before, int after, int seconds, long nanoCpus)
    {
        Update(0, ("t1", before));

        TaskUsage usage = Assert.Single(Update(seconds, ("t1", after)));

        Assert.Equal((nanoCpus, after), (usage.NanoCpus, (int)usage.CpuTime.Seconds));
    }

    private List<TaskUsage> Update(int second, params (string Task, int ProcessorSeconds)[] tasks) =>
        _rates.Update(
            tasks.ToDictionary(
                static t => t.Task,
                t =>
                    (
                        new TaskResourceUsage { CpuTime = TimeSpan.FromSeconds(t.ProcessorSeconds), MemoryBytes = 1 },
                        Samples.Start.AddSeconds(second)
                    ),
                StringComparer.Ordinal
            )
        );
}

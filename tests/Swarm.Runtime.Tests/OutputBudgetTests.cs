// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Tests;

public sealed class OutputBudgetTests
{
    [Theory]
    [InlineData(0.5, 0)] // The burst is free.
    [InlineData(0.5001, 0.01)]
    [InlineData(1, 2)]
    [InlineData(1000, 60)]
    public void GetDelay_AfterALongIdleTime_PaysOffWhatExceedsTheBurst(double cpuSeconds, double delaySeconds)
    {
        var time = new FakeTimeProvider();
        var budget = new OutputBudget(cpus: 0.25, time);
        time.Advance(TimeSpan.FromHours(1));

        budget.Charge(cpuSeconds * 1e6);

        Assert.Equal(TimeSpan.FromSeconds(delaySeconds), budget.GetDelay());
        time.Advance(budget.GetDelay());
        Assert.Equal(TimeSpan.Zero, budget.GetDelay());
    }
}

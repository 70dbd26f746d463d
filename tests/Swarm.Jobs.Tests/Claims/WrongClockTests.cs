// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Swarm.Jobs.Tests;

/// <summary>Tests a leader whose clock differs from the other managers' clocks, in simulated time.</summary>
public sealed class WrongClockTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(2, false)]
    [InlineData(2, true)]
    [InlineData(-0.5, false)]
    public void NewLeader_HasAWrongClock_DelaysAndIdsKeepTheirTimes(double hours, bool startsWithIt)
    {
        _world.With(static job => job.Retention = TimeSpan.FromHours(1)).Start();
        _world.Enqueue("done");
        _world.RunFor(2);
        _world.Call(0, static c => c.Jobs.EnqueueAsync(new Mail("later"), new() { Delay = TimeSpan.FromMinutes(10) }));
        DateTimeOffset due = _world.Loop.Now.AddMinutes(10);
        SimulatedMachine wrong = _world.Machines[1];
        wrong.ClockOffset = TimeSpan.FromHours(hours);

        while (_world.Leader != wrong)
        {
            SimulatedMachine[] restarted = startsWithIt ? [.. _world.Machines] : [_world.Leader];
            Array.ForEach(restarted, host => _world.Kill(host));
            _world.RunFor(startsWithIt ? 0 : 5);
            Array.ForEach(restarted, host => _world.Start(host));
            _world.RunFor(15);
        }

        _world.RunFor((due.AddMinutes(-1) - _world.Loop.Now).TotalSeconds);
        _world.Until(() => _world.Starts("later") == 1);
        Assert.InRange((_world.Mails[^1].Started - due).TotalSeconds, -6, 6);
        _world.Enqueue("done");
        _world.RunFor(5);
        Assert.Equal(1, _world.Starts("done"));
        Assert.Contains(
            hours > 0 ? "ahead of the other managers" : "behind the other managers",
            wrong.Health.Description,
            StringComparison.Ordinal
        );
        Assert.Equal(HealthStatus.Healthy, _world.Machines[0].Health.Status);
    }
}

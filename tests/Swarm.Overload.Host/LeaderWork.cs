// SPDX-License-Identifier: Apache-2.0
using Swarm.Jobs;

namespace Swarm.Overload.Host;

/// <summary>Leader-only work that runs until its token is canceled.</summary>
internal sealed class LeaderWork(LeaderContext term, Recorder recorder) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        recorder.HoldAsync(
            new("leader/work", term.FencingToken),
            () => Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, stoppingToken),
            stoppingToken
        );
}

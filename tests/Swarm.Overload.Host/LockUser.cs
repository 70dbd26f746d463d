// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Jobs;

namespace Swarm.Overload.Host;

/// <summary>Uses two locks. All hosts contend for the first, and one host holds the second until it loses it.</summary>
internal sealed class LockUser(IClusterLocks locks, Recorder recorder) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Task.WhenAll(
            UseAsync("turn", TimeSpan.FromMilliseconds(500), stoppingToken),
            UseAsync("kept", Timeout.InfiniteTimeSpan, stoppingToken)
        );

    private async Task UseAsync(string name, TimeSpan duration, CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                await using IClusterLock held = await locks.AcquireAsync(name, stoppingToken);
                using var end = CancellationTokenSource.CreateLinkedTokenSource(held.Lost, stoppingToken);
                await recorder.HoldAsync(
                    new($"{name}/lock", held.FencingToken),
                    () => Task.Delay(duration, TimeProvider.System, end.Token),
                    held.Lost
                );
            }
            catch (Exception e) when (e is SwarmException or OperationCanceledException)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100), TimeProvider.System, CancellationToken.None);
            }
        }
    }
}

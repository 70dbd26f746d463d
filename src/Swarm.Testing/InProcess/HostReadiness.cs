// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Swarm.Core;
using Swarm.Hosting;

namespace Swarm.Testing;

/// <summary>Waits for a started host to become ready.</summary>
internal static class HostReadiness
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(5);

    /// <summary>Waits until the node can run tasks and its host features are ready.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the host is ready.</returns>
    /// <exception cref="SwarmException">The host did not become ready within the start timeout.</exception>
    public static async Task WaitAsync(IServiceProvider services, CancellationToken cancellationToken)
    {
        SwarmNode node = services.GetRequiredService<SwarmNode>();
        TimeProvider time = services.GetRequiredService<IMailboxFactory>().Time;
        TimeSpan timeout = services.GetRequiredService<IOptions<SwarmNodeOptions>>().Value.StartTimeout;
        long started = time.GetTimestamp();
        while (!node.Status.IsReady || node.FindFeatureStartProblem() is not null)
        {
            if (time.GetElapsedTime(started) > timeout)
            {
                throw new SwarmException(
                    SwarmErrorCode.Unavailable,
                    "the node did not become ready within SwarmNodeOptions.StartTimeout. See the log for details"
                );
            }

            await Task.Delay(CheckInterval, time, cancellationToken);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Swarm.Hosting;

/// <summary>Divides the <c>ShutdownTimeout</c> of the host. All times count from the beginning of the stop.</summary>
/// <param name="Timeout">The time after which the host gives up. Null if it has no limit.</param>
internal sealed record StopTimes(TimeSpan? Timeout)
{
    // Timers support at most 49 days.
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromDays(30);
    private static readonly TimeSpan MaxReserve = TimeSpan.FromSeconds(5);

    /// <summary>Gets when draining must be over, so that the application's hosted services have time to stop.</summary>
    public TimeSpan? DrainTimeout => Timeout - (Timeout / 4 < MaxReserve ? Timeout / 4 : MaxReserve);

    public static StopTimes Of(IServiceProvider services) =>
        new(
            services.GetService<IOptions<HostOptions>>()?.Value.ShutdownTimeout is { Ticks: > 0 } timeout && timeout < MaxTimeout
                ? timeout
                : null
        );
}

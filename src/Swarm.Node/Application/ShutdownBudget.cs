// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Swarm.Hosting;

/// <summary>Budgets the host's <c>ShutdownTimeout</c>. All durations are measured from the start of shutdown.</summary>
/// <param name="Timeout">The overall shutdown timeout, or null if unlimited.</param>
internal sealed record ShutdownBudget(TimeSpan? Timeout)
{
    // Timers support at most 49 days.
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromDays(30);
    private static readonly TimeSpan MaxReserve = TimeSpan.FromSeconds(5);

    /// <summary>Gets the drain timeout, which leaves the application's hosted services time to stop.</summary>
    public TimeSpan? DrainTimeout => Timeout - (Timeout / 4 < MaxReserve ? Timeout / 4 : MaxReserve);

    public static ShutdownBudget Of(IServiceProvider services) =>
        new(
            services.GetService<IOptions<HostOptions>>()?.Value.ShutdownTimeout is { Ticks: > 0 } timeout && timeout < MaxTimeout
                ? timeout
                : null
        );
}

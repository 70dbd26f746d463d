// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Swarm.Hosting;

/// <summary>Divides the <c>ShutdownTimeout</c> of the host. All times count from the beginning of the stop.</summary>
/// <param name="Timeout">The time after which the host gives up. Null if it has no limit.</param>
internal sealed record StopTimes(TimeSpan? Timeout)
{
    public static readonly StopTimes Unlimited = new(Timeout: null);

    /// <summary>The default of <see cref="HostOptions.ShutdownTimeout"/>. It bounds the wait for a leader if the host sets no limit.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    // Timers support at most 49 days.
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromDays(30);
    private static readonly TimeSpan MaxReserve = TimeSpan.FromSeconds(10);

    /// <summary>Gets the latest time for the cancellation of jobs and keys, whatever their grace period is.</summary>
    public TimeSpan? CancelWork => Timeout - Reserve;

    /// <summary>Gets the latest time for the cancellation of locks, and for the stop of the other services.</summary>
    public TimeSpan? CancelLocks => Timeout - (Reserve / 2);

    /// <summary>Gets the time after which the node stops, although work ignores its token.</summary>
    public TimeSpan? LeaveWork => Timeout - (Reserve / 4);

    private TimeSpan? Reserve => Timeout / 2 < MaxReserve ? Timeout / 2 : MaxReserve;

    public static StopTimes Of(IServiceProvider services) =>
        new(
            services.GetService<IOptions<HostOptions>>()?.Value.ShutdownTimeout is { Ticks: > 0 } timeout && timeout < MaxTimeout
                ? timeout
                : null
        );
}

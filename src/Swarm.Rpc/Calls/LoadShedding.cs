// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.Metrics;
using System.Globalization;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Rpc.Internal;

/// <summary>Creates and recognizes the error for a request that was rejected, without any effect, to shed load. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LoadShedding
{
    /// <summary>The error's <see cref="SwarmException.Reason"/>. Its code is <see cref="SwarmErrorCode.Unavailable"/>.</summary>
    public const string Reason = "overloaded";

    /// <summary>The standard gRPC trailer that tells a client how many milliseconds to wait before it retries.</summary>
    public const string RetryTrailer = "grpc-retry-pushback-ms";

    private const int RetryMilliseconds = 250;
    private const int MaxRetryMilliseconds = 10_000;

    private static readonly IReadOnlyList<object?> RetryArguments = [RetryMilliseconds];
    private static readonly Meter Meter = new(SwarmTelemetry.RpcServer);

    private static readonly Counter<long> Shed = Meter.CreateCounter<long>(
        "swarm.rpc.calls.shed",
        "{call}",
        "Requests rejected because too many of their kind were in progress"
    );

    /// <summary>Counts a rejected request, and creates its error, which says when to retry.</summary>
    /// <param name="kind">The metric's <c>kind</c> tag, such as <c>read</c>. Use a small, fixed set of values.</param>
    /// <param name="message">A single-line message that says which limit was reached, and what to do.</param>
    public static SwarmException Reject(string kind, string message)
    {
        Shed.Measure(1, new KeyValuePair<string, object?>("kind", kind));
        return new SwarmException(SwarmErrorCode.Unavailable, message) { Reason = Reason, Arguments = RetryArguments };
    }

    /// <summary>Gets the minimum delay before a rejected request is retried, from 1 ms to 10 s.</summary>
    /// <returns>The delay, or null if this is another error or a client has already exhausted its retries.</returns>
    public static TimeSpan? GetRetryDelay(SwarmException error)
    {
        ArgumentNullException.ThrowIfNull(error);
        if (error.Code != SwarmErrorCode.Unavailable || error.Reason != Reason || error.Arguments is not [var argument])
        {
            return null;
        }

        bool isValid = int.TryParse(Convert.ToString(argument, CultureInfo.InvariantCulture), CultureInfo.InvariantCulture, out int delay);
        return TimeSpan.FromMilliseconds(isValid ? Math.Clamp(delay, 1, MaxRetryMilliseconds) : RetryMilliseconds);
    }
}

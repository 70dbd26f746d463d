// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Grpc.Core;

namespace Swarm.Rpc.Internal;

/// <summary>
/// Call metadata for stale reads. While there is no leader, the current state is unknown, so a manager answers these reads from its local
/// state and reports when the leader was lost. SwarmKit managers ignore this metadata.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class StaleReads
{
    private const string AcceptHeader = "swarm-allow-stale";
    private const string SinceTrailer = "swarm-no-leader-since";

    /// <summary>Adds the header that opts a call in to stale reads.</summary>
    /// <param name="headers">The existing request headers.</param>
    /// <returns>A new header collection.</returns>
    public static Metadata Accept(Metadata? headers)
    {
        var all = new Metadata { { AcceptHeader, "true" } };
        foreach (Metadata.Entry entry in headers ?? [])
        {
            all.Add(entry);
        }

        return all;
    }

    /// <summary>Checks whether the caller accepts stale reads.</summary>
    /// <param name="headers">The request headers.</param>
    /// <returns>True if the caller opted in.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool IsAccepted(Metadata headers)
    {
        ArgumentNullException.ThrowIfNull(headers);
        return headers.Get(AcceptHeader) is not null;
    }

    /// <summary>Marks the response as stale, which tells the service to read this manager's local state.</summary>
    /// <param name="context">The call context.</param>
    /// <param name="noLeaderSince">The time at which the leader was lost.</param>
    public static void MarkStale(ServerCallContext context, DateTimeOffset noLeaderSince)
    {
        ArgumentNullException.ThrowIfNull(context);
        context.ResponseTrailers.Add(SinceTrailer, noLeaderSince.ToString("O", CultureInfo.InvariantCulture));
    }

    /// <summary>Checks whether the service must read this manager's local state because there is no leader.</summary>
    /// <param name="context">The call context.</param>
    /// <returns>True if <see cref="MarkStale"/> has been called.</returns>
    public static bool IsStale(ServerCallContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        return context.ResponseTrailers.Get(SinceTrailer) is not null;
    }

    /// <summary>Reads the stale-read marker from a response.</summary>
    /// <param name="trailers">The response trailers.</param>
    /// <returns>The time at which the leader was lost, or null if the response is up to date.</returns>
    public static DateTimeOffset? GetNoLeaderSince(Metadata trailers)
    {
        ArgumentNullException.ThrowIfNull(trailers);
        return DateTimeOffset.TryParse(
            trailers.GetValue(SinceTrailer),
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out DateTimeOffset since
        )
            ? since
            : null;
    }
}

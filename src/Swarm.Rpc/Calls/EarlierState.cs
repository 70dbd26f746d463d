// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Grpc.Core;

namespace Swarm.Rpc;

/// <summary>
/// The metadata of reads that accept an earlier state. While the managers have no leader, nobody knows the current state. Then a manager
/// responds with the state that it has, and adds the time since which there is no leader. Managers of SwarmKit ignore this metadata.
/// </summary>
public static class EarlierState
{
    private const string AcceptHeader = "swarm-accept-earlier-state";
    private const string SinceTrailer = "swarm-no-leader-since";

    /// <summary>Adds the header of a call that accepts an earlier state.</summary>
    /// <param name="headers">The other headers of the call.</param>
    /// <returns>New headers.</returns>
    public static Metadata Accept(Metadata? headers)
    {
        var all = new Metadata { { AcceptHeader, "true" } };
        foreach (Metadata.Entry entry in headers ?? [])
        {
            all.Add(entry);
        }

        return all;
    }

    /// <summary>Checks whether the caller accepts an earlier state.</summary>
    /// <param name="headers">The headers of the call.</param>
    /// <returns>True if the caller accepts it.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool IsAccepted(Metadata headers)
    {
        ArgumentNullException.ThrowIfNull(headers);
        return headers.Get(AcceptHeader) is not null;
    }

    /// <summary>Marks the response of a call as an earlier state. Then the service must read the state of this manager.</summary>
    /// <param name="context">The context of the call.</param>
    /// <param name="noLeaderSince">The time since which there is no leader.</param>
    public static void Use(ServerCallContext context, DateTimeOffset noLeaderSince)
    {
        ArgumentNullException.ThrowIfNull(context);
        context.ResponseTrailers.Add(SinceTrailer, noLeaderSince.ToString("O", CultureInfo.InvariantCulture));
    }

    /// <summary>Checks whether the service must read the state of this manager, because there is no leader.</summary>
    /// <param name="context">The context of the call.</param>
    /// <returns>True after a call of <see cref="Use"/>.</returns>
    public static bool IsUsed(ServerCallContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        return context.ResponseTrailers.Get(SinceTrailer) is not null;
    }

    /// <summary>Reads the mark of a response.</summary>
    /// <param name="trailers">The trailers of the response.</param>
    /// <returns>The time since which there is no leader. Null if the response contains the current state.</returns>
    public static DateTimeOffset? Find(Metadata trailers)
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

// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Primitives;

namespace Swarm.EngineApi.Forwarding;

/// <summary>How long a Docker Engine may stay silent during a request. Time spent waiting for our own client does not count.</summary>
/// <param name="Response">The timeout for accepting each part of the request body, and then for sending the response headers.</param>
/// <param name="Read">The timeout for sending each part of the response body.</param>
internal readonly record struct EngineTimeouts(TimeSpan Response, TimeSpan Read)
{
    /// <summary>The timeout for requests that a healthy engine answers immediately.</summary>
    public static readonly TimeSpan Short = TimeSpan.FromMinutes(1);

    /// <summary>The timeout for requests that copy, measure or delete any amount of data.</summary>
    public static readonly TimeSpan Long = TimeSpan.FromHours(1);

    private static readonly TimeSpan None = Timeout.InfiniteTimeSpan;

    // Earlier API versions send the headers of a wait only when the container exits.
    private static readonly Version EarlyWaitHeaders = new(1, 30);

    /// <summary>Gets the timeouts for a request to the engine.</summary>
    public static EngineTimeouts For(HttpMethod method, Uri uri, DateTimeOffset now)
    {
        Dictionary<string, StringValues> query = QueryHelpers.ParseQuery(uri.Query);
        string[] path = uri.AbsolutePath.Split('/', StringSplitOptions.RemoveEmptyEntries);
        Version? version = null;
        if (path.Length > 0 && path[0].StartsWith('v') && Version.TryParse(path[0][1..], out version))
        {
            path = path[1..];
        }

        if (method == HttpMethod.Delete || IsSet(query, "size") || IsSet(query, "checkpoint"))
        {
            return new(Long, Long);
        }

        return path switch
        {
            // These are silent for as long as a program is.
            [.., "wait"] => new(version is not null && version < EarlyWaitHeaders ? None : Short, None),
            [.., "attach"] or [.., "attach", "ws"] or [.., "stats"] or ["exec", _, "start"] or ["session" or "grpc"] => new(Short, None),
            [.., "logs"] => new(Short, IsSet(query, "follow") ? None : Long),
            ["events"] => new(Short, FindSeconds(query, "until") <= now.ToUnixTimeSeconds() + 1 ? Short : None),
            ["build"] => new(Long, None),
            [.., "stop" or "restart"] => new(GetStopTimeout(FindSeconds(query, "t")), Short),
            [.., "create" or "commit" or "load" or "get" or "push" or "export" or "archive" or "changes"] => new(Long, Long),
            [.., "prune" or "df" or "checkpoints"] or ["plugins", _, ..] => new(Long, Long),
            _ => new(Short, Short),
        };
    }

    // Without a parameter, the container's own grace period applies, which is not known here.
    private static TimeSpan GetStopTimeout(decimal? graceSeconds) =>
        graceSeconds switch
        {
            null => Long,
            < 0 or > 30 * 24 * 3600 => None,
            { } seconds => TimeSpan.FromSeconds((double)seconds) + Short,
        };

    private static decimal? FindSeconds(Dictionary<string, StringValues> query, string name) =>
        decimal.TryParse(query.GetValueOrDefault(name).ToString(), NumberStyles.Float, CultureInfo.InvariantCulture, out decimal seconds)
            ? seconds
            : null;

    // The engine treats every other value as true.
    private static bool IsSet(Dictionary<string, StringValues> query, string name) =>
        query.GetValueOrDefault(name).ToString().Trim().ToUpperInvariant() is not ("" or "0" or "NO" or "FALSE" or "NONE");
}

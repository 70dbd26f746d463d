// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Logs;

/// <summary>The options of a request for logs.</summary>
/// <param name="Options">The lines that the client requests.</param>
/// <param name="HasTimestamps">True if each line starts with its time.</param>
/// <param name="HasDetails">True if each line contains its task, its node and other details.</param>
internal sealed record LogQuery(LogSubscriptionOptions Options, bool HasTimestamps, bool HasDetails)
{
    /// <summary>Reads the options.</summary>
    /// <exception cref="EngineApiException">An option is not valid. Docker returns status 500 for these errors.</exception>
    public static LogQuery Read(EngineRequest request)
    {
        var options = new LogSubscriptionOptions { Follow = request.Flag("follow"), Tail = ReadTail(request.Query("tail")) };
        if (request.Flag("stdout"))
        {
            options.Streams.Add(LogStream.Stdout);
        }

        if (request.Flag("stderr"))
        {
            options.Streams.Add(LogStream.Stderr);
        }

        if (options.Streams.Count == 0)
        {
            throw CreateError("Bad parameters: you must choose at least one stream");
        }

        if (UnixTime.Parse(request.Query("since"), "could not parse since timestamp: ") is { } since)
        {
            options.Since = UnixTime.ToTimestamp(since);
        }

        return new LogQuery(options, request.Flag("timestamps"), request.Flag("details"));
    }

    // In the control API, 0 means all lines, and -N-1 means the last N lines of each task.
    private static long ReadTail(string text)
    {
        if (text is "" or "all")
        {
            return 0;
        }

        if (!int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int lines))
        {
            throw CreateError("tail value must be a positive integer or \"all\"");
        }

        return lines >= 0 ? -(long)lines - 1 : throw CreateError("negative tail values not supported");
    }

    private static EngineApiException CreateError(string text) => new(StatusCodes.Status500InternalServerError, text);
}

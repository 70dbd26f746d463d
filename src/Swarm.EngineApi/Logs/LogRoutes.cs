// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.EngineApi.Logs;

/// <summary>Routes for service and task logs.</summary>
internal sealed class LogRoutes(ClusterAccess cluster)
{
    private const string RawStream = "application/vnd.docker.raw-stream";
    private const string MultiplexedStream = "application/vnd.docker.multiplexed-stream";

    // Older clients expect the same content type for raw and multiplexed streams.
    private static readonly Version MultiplexedTypeMinVersion = new(1, 42);

    public static void Map(RouteGroup<LogRoutes> routes)
    {
        routes.Get("/services/{id}/logs", static (r, request) => r.ReadServiceAsync(request));
        routes.Get("/tasks/{id}/logs", static (r, request) => r.ReadTaskAsync(request));
    }

    private async Task ReadServiceAsync(EngineRequest request)
    {
        LogQuery query = LogQuery.Read(request);
        Service service = await cluster.FindAsync<Service>(request, "service");
        await SendAsync(request, query, new LogSelector { ServiceIds = { service.Id } }, service.Spec?.Task?.Container?.Tty == true);
    }

    private async Task ReadTaskAsync(EngineRequest request)
    {
        LogQuery query = LogQuery.Read(request);
        ClusterTask task = await cluster.FindAsync<ClusterTask>(request, "task");
        await SendAsync(request, query, new LogSelector { TaskIds = { task.Id } }, task.Spec?.Container?.Tty == true);
    }

    // Each message gets a prefix, which must not land in the middle of the previous line.
    private static LogMessage WithLineBreak(LogMessage line)
    {
        if (line.Data.Span.EndsWith("\n"u8))
        {
            return line;
        }

        LogMessage copy = line.Clone();
        copy.Data = ByteString.CopyFrom([.. line.Data.Span, (byte)'\n']);
        return copy;
    }

    // A slow client applies backpressure: the manager buffers a limited number of lines and reports how many it dropped.
    private async Task SendAsync(EngineRequest request, LogQuery query, LogSelector selector, bool isTerminal)
    {
        HttpContext http = request.Http;
        SwarmManager manager = cluster.Manager;
        var contexts = new LogContexts(() => manager.Writer.Committed, selector);
        using CancellationTokenSource stop = LongRunningRequest.CreateCancellationSource(http);
        IAsyncEnumerable<IReadOnlyList<LogMessage>> batches = cluster
            .GetClient(request)
            .Logs.ReadBatchesAsync(selector, query.Options, stop.Token);
        bool hasMultiplexedType = !isTerminal && request.Version >= MultiplexedTypeMinVersion;
        await LongRunningRequest.StartResponseAsync(http, hasMultiplexedType ? MultiplexedStream : RawStream);

        var output = new ArrayBufferWriter<byte>();
        var writer = new LogWriter(output, hasFrames: !isTerminal, query.HasTimestamps, query.HasDetails);
        try
        {
            await foreach (IReadOnlyList<LogMessage> batch in batches)
            {
                foreach (LogMessage line in batch)
                {
                    LogContext context = contexts.Complete(line.Context);
                    if (context.TaskId.Length > 0 || !query.HasDetails)
                    {
                        writer.Write(query.HasDetails || query.HasTimestamps ? WithLineBreak(line) : line, context);
                    }
                }

                await http.Response.Body.WriteAsync(output.WrittenMemory, stop.Token);
                output.ResetWrittenCount();
            }
        }
        catch (Exception) when (stop.IsCancellationRequested)
        {
            // The client disconnected or the application is shutting down.
        }
        catch (Exception e) when (EngineErrors.Find(e) is { } error)
        {
            writer.WriteError(error.Message);
            await http.Response.Body.WriteAsync(output.WrittenMemory, stop.Token);
        }
    }
}

/// <summary>The options for a log request.</summary>
/// <param name="Options">Selects the lines to return.</param>
/// <param name="HasTimestamps">Whether to prefix each line with its timestamp.</param>
/// <param name="HasDetails">Whether to include each line's task, node and other attributes.</param>
internal sealed record LogQuery(LogSubscriptionOptions Options, bool HasTimestamps, bool HasDetails)
{
    /// <summary>Parses the options from the query string.</summary>
    /// <exception cref="EngineApiException">An option is not valid. Docker returns status 500 for these errors.</exception>
    public static LogQuery Read(EngineRequest request)
    {
        LogSubscriptionOptions options = new LogSubscriptionOptions { Follow = request.Flag("follow") }.WithLastLines(
            ReadTail(request.Query("tail"))
        );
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
            throw EngineApiException.ServerError("Bad parameters: you must choose at least one stream");
        }

        if (UnixTime.Parse(request.Query("since"), "could not parse since timestamp: ") is { } since)
        {
            options.Since = UnixTime.ToTimestamp(since);
        }

        return new LogQuery(options, request.Flag("timestamps"), request.Flag("details"));
    }

    private static long ReadTail(string text)
    {
        if (text is "" or "all")
        {
            return -1;
        }

        if (!int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int lines))
        {
            throw EngineApiException.ServerError("tail value must be a positive integer or \"all\"");
        }

        return lines >= 0 ? lines : throw EngineApiException.ServerError("negative tail values not supported");
    }
}

/// <summary>
/// Attributes each log line to a task. Manager-generated lines, such as a notice that a node is disconnected, have none, but the
/// <c>docker</c> CLI fails if it can't resolve a line's task. Not thread-safe.
/// </summary>
/// <param name="getState">
/// Gets the current cluster state. A captured snapshot could contain removed tasks and would stay in memory for the life of the stream.
/// </param>
/// <param name="selector">The services and tasks whose logs are being read.</param>
internal sealed class LogContexts(Func<IStoreReader> getState, LogSelector selector)
{
    private LogContext? _last;

    /// <summary>Fills in a line's task if it has none, preferring a task on the same node.</summary>
    /// <param name="context">The origin of the line.</param>
    /// <returns>The completed context, or an empty one if no task exists.</returns>
    public LogContext Complete(LogContext? context)
    {
        if (context is { TaskId.Length: > 0 })
        {
            _last = context;
            return context;
        }

        string nodeId = context?.NodeId ?? "";
        if (_last is not null && (nodeId.Length == 0 || _last.NodeId == nodeId))
        {
            return _last;
        }

        IStoreReader state = getState();
        ClusterTask[] tasks =
        [
            .. selector.ServiceIds.SelectMany(state.TasksByService),
            .. selector.TaskIds.Select(state.Get<ClusterTask>).OfType<ClusterTask>(),
        ];
        ClusterTask? task = Array.Find(tasks, t => t.NodeId == nodeId) ?? tasks.FirstOrDefault();
        return task is null
            ? _last ?? new LogContext()
            : new LogContext
            {
                TaskId = task.Id,
                ServiceId = task.ServiceId,
                NodeId = nodeId.Length > 0 ? nodeId : task.NodeId,
            };
    }
}

/// <summary>
/// Writes log lines in Docker's format. Framed lines have an 8-byte header: the stream ID, three zero bytes and the length. TTY output is
/// not framed. Not thread-safe.
/// </summary>
/// <param name="output">Receives the bytes.</param>
/// <param name="hasFrames">True to write frames.</param>
/// <param name="hasTimestamps">True to prefix each line with its timestamp.</param>
/// <param name="hasDetails">True to prefix each line with its attributes.</param>
internal sealed class LogWriter(IBufferWriter<byte> output, bool hasFrames, bool hasTimestamps, bool hasDetails)
{
    private const string ContextPrefix = "com.docker.swarm.";
    private const int HeaderBytes = 8;
    private const byte SystemErrors = 3;

    // Consecutive lines usually share their details and the seconds of their timestamp.
    private (LogMessage Line, LogContext Context, byte[] Text)? _details;
    private (long? Seconds, byte[] Text)? _seconds;

    /// <summary>Writes a line.</summary>
    /// <param name="line">The line, including its terminator.</param>
    /// <param name="context">The task, service and node that produced the line.</param>
    public void Write(LogMessage line, LogContext context)
    {
        ReadOnlySpan<byte> seconds = hasTimestamps ? FormatSeconds(line.Timestamp) : [];
        ReadOnlySpan<byte> details = hasDetails ? FormatDetails(line, context) : [];

        // Timestamps are fixed-width, with all nine fractional digits.
        Span<byte> fraction = stackalloc byte[16];
        int fractionBytes = 0;
        if (hasTimestamps)
        {
            Utf8.TryWrite(fraction, CultureInfo.InvariantCulture, $".{line.Timestamp?.Nanos ?? 0:D9}Z ", out fractionBytes);
        }

        byte stream = line.Stream == LogStream.Stderr ? (byte)2 : (byte)1;
        WriteHeader(stream, seconds.Length + fractionBytes + details.Length + line.Data.Length);
        output.Write(seconds);
        output.Write(fraction[..fractionBytes]);
        output.Write(details);
        output.Write(line.Data.Span);
    }

    /// <summary>Writes a fatal error, which the client displays before exiting.</summary>
    public void WriteError(string message)
    {
        byte[] text = Encoding.UTF8.GetBytes($"Error grabbing logs: {message}\n");
        WriteHeader(SystemErrors, text.Length);
        output.Write(text);
    }

    // The client identifies a line's task from these IDs, so user labels must not override them.
    private static IEnumerable<string> GetDetails(LogMessage line, LogContext context)
    {
        var details = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (LogAttr attribute in line.Attrs)
        {
            details[attribute.Key] = attribute.Value;
        }

        details[ContextPrefix + "node.id"] = context.NodeId;
        details[ContextPrefix + "service.id"] = context.ServiceId;
        details[ContextPrefix + "task.id"] = context.TaskId;
        return details.Select(static d => $"{Escape(d.Key)}={Escape(d.Value)}");
    }

    private static string Escape(string text) => Uri.EscapeDataString(text).Replace("%20", "+", StringComparison.Ordinal);

    private byte[] FormatDetails(LogMessage line, LogContext context)
    {
        if (_details is not { } last || !last.Context.Equals(context) || !last.Line.Attrs.Equals(line.Attrs))
        {
            _details = (line, context, Encoding.UTF8.GetBytes(string.Join(',', GetDetails(line, context)) + " "));
        }

        return _details.Value.Text;
    }

    private byte[] FormatSeconds(Timestamp? time)
    {
        if (_seconds is not { } last || last.Seconds != time?.Seconds)
        {
            DateTimeOffset whole = time is null ? DateTimeOffset.MinValue : DateTimeOffset.FromUnixTimeSeconds(time.Seconds);
            _seconds = (time?.Seconds, Encoding.UTF8.GetBytes(whole.ToString("s", CultureInfo.InvariantCulture)));
        }

        return _seconds.Value.Text;
    }

    private void WriteHeader(byte stream, int length)
    {
        if (hasFrames)
        {
            Span<byte> header = output.GetSpan(HeaderBytes)[..HeaderBytes];
            header.Clear();
            header[0] = stream;
            BinaryPrimitives.WriteInt32BigEndian(header[4..], length);
            output.Advance(HeaderBytes);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Globalization;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.Manager;
using ApiTask = Swarm.Api.Objects.Task;

namespace Swarm.EngineApi.Logs;

/// <summary>The routes for the output of services and tasks.</summary>
internal sealed class LogRoutes(ClusterAccess cluster)
{
    private const string RawStream = "application/vnd.docker.raw-stream";
    private const string MultiplexedStream = "application/vnd.docker.multiplexed-stream";

    // Older clients expect the same type for streams with and without frames.
    private static readonly ApiVersion FirstWithMultiplexedType = new(1, 42);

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
        ApiTask task = await cluster.FindAsync<ApiTask>(request, "task");
        await SendAsync(request, query, new LogSelector { TaskIds = { task.Id } }, task.Spec?.Container?.Tty == true);
    }

    // If the client stops reading, this method stops, too. The manager then keeps a limited number of lines, and reports how many it
    // dropped.
    private async Task SendAsync(EngineRequest request, LogQuery query, LogSelector selector, bool isTerminal)
    {
        HttpContext http = request.Http;
        SwarmManager manager = cluster.Manager;
        var contexts = new LogContexts(() => manager.Writer.Committed, selector);
        using CancellationTokenSource stop = LongRequest.CreateStop(http);
        var message = new SubscribeLogsRequest { Selector = selector, Options = query.Options };
        using AsyncServerStreamingCall<SubscribeLogsMessage> call =
            new Api.Logs.LogsClient(cluster.GetClient(request).Invoker).SubscribeLogs(message, cancellationToken: stop.Token);
        bool hasMultiplexedType = !isTerminal && request.Version >= FirstWithMultiplexedType;
        await LongRequest.StartResponseAsync(http, hasMultiplexedType ? MultiplexedStream : RawStream);

        var output = new ArrayBufferWriter<byte>();
        var writer = new LogWriter(output, hasFrames: !isTerminal, query.HasTimestamps, query.HasDetails);
        try
        {
            while (await call.ResponseStream.MoveNext(stop.Token))
            {
                foreach (LogMessage line in call.ResponseStream.Current.Messages)
                {
                    LogContext context = contexts.Complete(line.Context);
                    if (context.TaskId.Length > 0 || !query.HasDetails)
                    {
                        writer.Write(line, context);
                    }
                }

                await http.Response.Body.WriteAsync(output.WrittenMemory, stop.Token);
                output.ResetWrittenCount();
            }
        }
        catch (Exception) when (stop.IsCancellationRequested)
        {
            // The client has disconnected, or the program stops.
        }
        catch (Exception e) when (EngineErrors.Find(e) is { } error)
        {
            writer.WriteError(error.Message);
            await http.Response.Body.WriteAsync(output.WrittenMemory, stop.Token);
        }
    }
}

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
            return 0;
        }

        if (!int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int lines))
        {
            throw EngineApiException.ServerError("tail value must be a positive integer or \"all\"");
        }

        return lines >= 0 ? LogTail.Last(lines) : throw EngineApiException.ServerError("negative tail values not supported");
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Objects;
using Swarm.Manager;
using ApiTask = Swarm.Api.Objects.Task;

namespace Swarm.EngineApi.Logs;

/// <summary>The routes for the output of services and tasks.</summary>
internal static class LogRoutes
{
    private const string RawStream = "application/vnd.docker.raw-stream";
    private const string MultiplexedStream = "application/vnd.docker.multiplexed-stream";

    // Older clients expect the same type for streams with and without frames.
    private static readonly ApiVersion FirstWithMultiplexedType = new(1, 42);

    public static void Map(RouteGroup routes)
    {
        routes.Get("/services/{id}/logs", static async request =>
        {
            LogQuery query = LogQuery.Read(request);
            Service service = ClusterObjects.Find<Service>(await request.ReadStateAsync(), "service", request.Path("id"));
            var selector = new LogSelector { ServiceIds = { service.Id } };
            await SendAsync(request, query, selector, service.Spec?.Task?.Container?.Tty == true);
        });
        routes.Get("/tasks/{id}/logs", static async request =>
        {
            LogQuery query = LogQuery.Read(request);
            ApiTask task = ClusterObjects.Find<ApiTask>(await request.ReadStateAsync(), "task", request.Path("id"));
            var selector = new LogSelector { TaskIds = { task.Id } };
            await SendAsync(request, query, selector, task.Spec?.Container?.Tty == true);
        });
    }

    // If the client stops reading, this method stops, too. The manager then keeps a limited number of lines, and reports how many it
    // dropped.
    private static async Task SendAsync(EngineRequest request, LogQuery query, LogSelector selector, bool isTerminal)
    {
        HttpContext http = request.Http;
        SwarmManager manager = request.Node.Manager;
        var contexts = new LogContexts(() => manager.Writer.Committed, selector);
        using CancellationTokenSource stop = LongRequest.CreateStop(http);
        var message = new SubscribeLogsRequest { Selector = selector, Options = query.Options };
        using AsyncServerStreamingCall<SubscribeLogsMessage> call =
            new Api.Logs.LogsClient(request.Client.Invoker).SubscribeLogs(message, cancellationToken: stop.Token);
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

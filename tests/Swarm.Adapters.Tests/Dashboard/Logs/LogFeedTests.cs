// SPDX-License-Identifier: Apache-2.0
using System.Net.ServerSentEvents;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Client;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Logs;
using Swarm.Dashboard.Tests.Support;

namespace Swarm.Dashboard.Tests.Logs;

/// <summary>Reads output that has already arrived in full, as it has for a finished task.</summary>
public sealed class LogFeedTests
{
    private const string Interruption = "the manager has stopped";

    [Theory]
    [InlineData(1)]
    [InlineData(LogFeed.MaxLines)]
    [InlineData(LogFeed.MaxLines + 1)]
    public async Task CompleteOutput_ArrivesBeforeTheEnd(int count)
    {
        string[] output = [.. Enumerable.Range(1, count).Select(static i => $"line {i}")];

        (string[] lines, string? error) = await ReadAsync(output, StatusCode.OK);

        Assert.Equal(output, lines);
        Assert.Null(error);
    }

    [Fact]
    public async Task FinalError_ArrivesAfterTheLastLines()
    {
        (string[] lines, string? error) = await ReadAsync(["started"], StatusCode.PermissionDenied);

        Assert.Equal("started", Assert.Single(lines));
        Assert.Contains(Interruption, error, StringComparison.Ordinal);
    }

    /// <summary>The manager reports that lines from a removed node are missing. That line has no task.</summary>
    [Fact]
    public async Task LineWithoutATask_DoesNotHideTheOthers()
    {
        var notice = new LogContext { NodeId = "removed" };

        (string[] lines, string? error) = await ReadAsync(
            ["the logs of its tasks are lost", "started"],
            StatusCode.OK,
            notice,
            new LogContext()
        );

        Assert.Equal(["the logs of its tasks are lost", "started"], lines);
        Assert.Null(error);
    }

    /// <summary>Proxies close connections that are idle for a minute.</summary>
    [Fact]
    public async Task NoOutput_SendsKeepAlives()
    {
        var time = new FakeTimeProvider();
        await using var client = new SwarmClient(new ReceivedOutput([], end: null));
        var feed = new LogFeed(client, new LogSelector { TaskIds = { "t1" } }, tail: 1, time);
        await using IAsyncEnumerator<SseItem<string>> events = feed.ReadAsync(TestContext.Current.CancellationToken).GetAsyncEnumerator();
        Assert.True(await events.MoveNextAsync());

        ValueTask<bool> next = events.MoveNextAsync();
        Assert.False(next.IsCompleted);
        time.Advance(LogFeed.KeepAliveInterval);

        Assert.True(await next);
        Assert.Equal("alive", events.Current.EventType);
    }

    private static async Task<(string[] Lines, string? Error)> ReadAsync(string[] output, StatusCode end, params LogContext[] contexts)
    {
        await using var client = new SwarmClient(new ReceivedOutput(output, end, contexts));
        var feed = new LogFeed(client, new LogSelector { TaskIds = { "t1" } }, tail: output.Length, TimeProvider.System);
        var events = new List<SseItem<string>>();
        await foreach (SseItem<string> item in feed.ReadAsync(TestContext.Current.CancellationToken))
        {
            events.Add(item);
        }

        Assert.Equal("alive", events[0].EventType);
        events.RemoveAt(0);
        Assert.Equal("end", events[^1].EventType);
        Assert.All(events.SkipLast(1), static e => Assert.Equal("lines", e.EventType));
        string[] lines =
        [
            .. events
                .SkipLast(1)
                .SelectMany(static e => JsonSerializer.Deserialize(e.Data, DashboardJson.Default.IReadOnlyListLogLine)!)
                .Select(static l => l.Text),
        ];
        return (lines, JsonSerializer.Deserialize(events[^1].Data, DashboardJson.Default.LogEnd)!.Error);
    }

    /// <summary>A connection that has already received all of a manager's responses, so reads never wait.</summary>
    private sealed class ReceivedOutput(string[] output, StatusCode? end, params LogContext[] contexts) : CallInvoker
    {
        public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options,
            TRequest request
        )
        {
            var message = new SubscribeLogsMessage();
            foreach ((int i, string line) in output.Index())
            {
                message.Messages.Add(
                    new LogMessage
                    {
                        Context = contexts.ElementAtOrDefault(i) ?? new LogContext { NodeId = "n1", TaskId = "t1" },
                        Data = ByteString.CopyFromUtf8(line + "\n"),
                    }
                );
            }

            var stream = new FakeStream<SubscribeLogsMessage>();
            stream.Send(message);
            options.CancellationToken.Register(() => stream.End(StatusCode.Cancelled));
            if (end is { } code)
            {
                stream.End(code, Interruption);
            }

            return new AsyncServerStreamingCall<TResponse>(
                (IAsyncStreamReader<TResponse>)(object)stream,
                NoHeaders(),
                static () => Status.DefaultSuccess,
                static () => [],
                static () => { }
            );
        }

        // The feed looks up the node names and the task name.
        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options,
            TRequest request
        )
        {
            object response = request switch
            {
                GetTaskRequest { TaskId.Length: 0 } => throw new RpcException(
                    new Status(StatusCode.InvalidArgument, "task ID must be provided")
                ),
                GetTaskRequest => new GetTaskResponse { Task = Samples.Task(Samples.Service("web", 1), 1) },
                _ => new ListNodesResponse(),
            };
            return new AsyncUnaryCall<TResponse>(
                Task.FromResult((TResponse)response),
                NoHeaders(),
                static () => Status.DefaultSuccess,
                static () => [],
                static () => { }
            );
        }

        public override TResponse BlockingUnaryCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options,
            TRequest request
        ) => throw new NotSupportedException();

        public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options
        ) => throw new NotSupportedException();

        public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options
        ) => throw new NotSupportedException();

        private static Task<Metadata> NoHeaders() => Task.FromResult(new Metadata());
    }
}

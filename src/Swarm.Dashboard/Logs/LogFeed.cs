// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net.ServerSentEvents;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;

namespace Swarm.Dashboard.Logs;

/// <summary>Streams task logs to one viewer. Not thread-safe.</summary>
/// <param name="client">The cluster client.</param>
/// <param name="selector">Selects the tasks.</param>
/// <param name="tail">The number of existing lines to include per task.</param>
internal sealed class LogFeed(SwarmClient client, LogSelector selector, int tail, TimeProvider time)
{
    /// <summary>The keep-alive interval. Proxies commonly close connections that are idle for a minute.</summary>
    public static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(20);

    /// <summary>The maximum number of lines in one event.</summary>
    public const int MaxLines = 500;

    private readonly LogNames _names = new(client);
    private string? _error;

    /// <summary>Reads existing lines, then follows new output.</summary>
    /// <param name="stop">Stops the stream.</param>
    /// <returns>Batches of lines, keep-alives while idle, and a final <c>end</c> event.</returns>
    public async IAsyncEnumerable<SseItem<string>> ReadAsync([EnumeratorCancellation] CancellationToken stop)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);

        LogSubscriptionOptions options = new LogSubscriptionOptions { Follow = true }.WithLastLines(tail);
        IAsyncEnumerator<LogMessage> messages = client.Logs.ReadAsync(selector, options, end.Token).GetAsyncEnumerator(end.Token);
        Task<LogLine?> next = ReadNextAsync(messages, end.Token);
        try
        {
            // The first event tells the page that it is connected.
            yield return new SseItem<string>("{}", "alive");
            var lines = new List<LogLine>();
            while (true)
            {
                while (!next.IsCompleted && await IsSilentAsync(next, end.Token))
                {
                    yield return new SseItem<string>("{}", "alive");
                }

                if (await next is not { } line)
                {
                    break;
                }

                lines.Add(line);
                next = ReadNextAsync(messages, end.Token);
                if (!next.IsCompleted || lines.Count == MaxLines)
                {
                    yield return CreateEvent(lines);
                    lines.Clear();
                }
            }

            // If the server interrupted the stream, omit the end event so that the browser reconnects.
            if (!stop.IsCancellationRequested)
            {
                // Flush lines that arrived together with the end of the stream, as is typical for a task that has exited.
                if (lines.Count > 0)
                {
                    yield return CreateEvent(lines);
                }

                yield return new SseItem<string>(JsonSerializer.Serialize(new LogEnd(_error), DashboardJson.Default.LogEnd), "end");
            }
        }
        finally
        {
            // The enumerator cannot be disposed while a read is pending.
            await end.CancelAsync();
            await next;
            await messages.DisposeAsync();
        }
    }

    private async Task<bool> IsSilentAsync(Task next, CancellationToken stop)
    {
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task delay = Task.Delay(KeepAliveInterval, time, wait.Token);
        bool isSilent = await Task.WhenAny(next, delay) == delay && !stop.IsCancellationRequested;
        await wait.CancelAsync();
        return isSilent;
    }

    private static SseItem<string> CreateEvent(List<LogLine> lines) =>
        new(JsonSerializer.Serialize(lines, DashboardJson.Default.IReadOnlyListLogLine), "lines");

    // Never throws, so that the stream can report the error to the page.
    private async Task<LogLine?> ReadNextAsync(IAsyncEnumerator<LogMessage> messages, CancellationToken stop)
    {
        try
        {
            if (!await messages.MoveNextAsync())
            {
                return null;
            }

            LogMessage message = messages.Current;
            LogContext context = message.Context ?? new LogContext();
            (string task, string node) = await _names.GetAsync(context, stop);
            return new LogLine(message.Timestamp.ToTime(), context.TaskId, task, node, message.Data.ToStringUtf8().TrimEnd('\r', '\n'))
            {
                IsError = message.Stream == LogStream.Stderr,
            };
        }
        catch (Exception) when (stop.IsCancellationRequested)
        {
            return null;
        }
        catch (SwarmException e)
        {
            _error = e.Message;
            return null;
        }
    }
}

/// <summary>Resolves and caches task and node names for log lines. Not thread-safe.</summary>
/// <param name="client">The cluster client.</param>
internal sealed class LogNames(SwarmClient client)
{
    private readonly Dictionary<(string TaskId, string NodeId), (string Task, string Node)> _names = [];
    private Dictionary<string, string>? _nodes;

    /// <summary>Gets the names for a log line, querying the managers the first time a task is seen.</summary>
    /// <param name="context">The source of the line.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>
    /// The task name, such as <c>web.3</c>, and node name, or their IDs if they no longer exist. A name is empty if the line has no task or
    /// node, as with a manager's notice about missing output.
    /// </returns>
    public async ValueTask<(string Task, string Node)> GetAsync(LogContext context, CancellationToken cancellationToken)
    {
        if (!_names.TryGetValue((context.TaskId, context.NodeId), out (string Task, string Node) names))
        {
            string node = context.NodeId.Length == 0 ? "" : await FindNodeAsync(context.NodeId, cancellationToken);
            names = (context.TaskId.Length == 0 ? "" : await FindTaskAsync(context.TaskId, node, cancellationToken), node);
            _names.Add((context.TaskId, context.NodeId), names);
        }

        return names;
    }

    private async Task<string> FindNodeAsync(string id, CancellationToken cancellationToken)
    {
        // Refresh on a miss, since the node may have joined after the list was cached.
        if (_nodes?.ContainsKey(id) != true)
        {
            IReadOnlyList<Node> nodes = await client.Nodes.ListAsync(cancellationToken: cancellationToken);
            _nodes = nodes.ToDictionary(static n => n.Id, NodeRows.NameOf, StringComparer.Ordinal);
            _nodes.TryAdd(id, id);
        }

        return _nodes[id];
    }

    private async Task<string> FindTaskAsync(string id, string node, CancellationToken cancellationToken)
    {
        try
        {
            ClusterTask task = await client.Tasks.GetAsync(id, cancellationToken);
            string service = task.ServiceAnnotations?.Name ?? "";
            if (service.Length == 0)
            {
                return ObjectNaming.GetName(task);
            }

            if (task.Slot == 0)
            {
                return $"{service}.{node}";
            }

            return string.Create(CultureInfo.InvariantCulture, $"{service}.{task.Slot}");
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            return id;
        }
    }
}

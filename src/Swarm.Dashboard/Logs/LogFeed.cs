// SPDX-License-Identifier: Apache-2.0
using System.Net.ServerSentEvents;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Live;

namespace Swarm.Dashboard.Logs;

/// <summary>Sends the output of tasks to one page. Not thread-safe.</summary>
/// <param name="client">Calls the managers.</param>
/// <param name="selector">Selects the tasks.</param>
/// <param name="tail">The number of earlier lines of each task.</param>
/// <param name="time">The clock.</param>
internal sealed class LogFeed(SwarmClient client, LogSelector selector, int tail, TimeProvider time)
{
    /// <summary>The maximum number of lines in one event.</summary>
    public const int MaxLines = 500;

    private readonly LogNames _names = new(client);
    private string? _error;

    /// <summary>Reads the lines, and follows the output.</summary>
    /// <param name="stop">Ends the stream.</param>
    /// <returns>Events with lines that arrived together, and one last event. Signs of life while there are no lines.</returns>
    public async IAsyncEnumerable<SseItem<string>> ReadAsync([EnumeratorCancellation] CancellationToken stop)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);

        var options = new LogSubscriptionOptions { Follow = true, Tail = LogTail.Last(tail) };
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

            // After an interruption by this program, the page connects again by itself.
            if (!stop.IsCancellationRequested)
            {
                // The end can arrive together with the last lines. This is usual for a task that has ended.
                if (lines.Count > 0)
                {
                    yield return CreateEvent(lines);
                }

                yield return new SseItem<string>(JsonSerializer.Serialize(new LogEnd(_error), DashboardJson.Default.LogEnd), "end");
            }
        }
        finally
        {
            // The stream cannot be closed while a line is being read.
            await end.CancelAsync();
            await next;
            await messages.DisposeAsync();
        }
    }

    private async Task<bool> IsSilentAsync(Task next, CancellationToken stop)
    {
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task delay = Task.Delay(LiveFeed.AliveInterval, time, wait.Token);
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

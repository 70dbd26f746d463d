// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>Reads the output of tasks. Thread-safe.</summary>
public class LogOperations
{
    // Enough for about 200,000 lines.
    private const long MaxSortedBytes = 64 * 1024 * 1024;

    // Blocks of short lines expand to many objects, so they are split a little at a time.
    private const int MaxBatchLines = 1024;

    private const string SubscribeMethod = "/docker.swarmkit.v1.Logs/SubscribeLogs";

    private readonly ApiCalls _calls;

    /// <summary>Initializes a new instance for mocking. Only overridden members are usable.</summary>
    protected LogOperations()
        : this(TestDoubles.Calls) { }

    internal LogOperations(ApiCalls calls) => _calls = calls;

    /// <summary>
    /// Streams log lines as nodes send them, completing after the last existing line. With <c>follow</c>, continues until all selected
    /// tasks have stopped and no more are expected. Resumes after a leader change without losing or duplicating lines.
    /// </summary>
    /// <param name="selector">The services, tasks or nodes to read, by ID.</param>
    /// <param name="options">
    /// Selects the lines to read. <c>Tail = 100</c> selects each task's last 100 lines, and <c>WithLastLines(0)</c> only new lines. The
    /// default is all existing lines from both streams.
    /// </param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <returns>
    /// One message per line, or several for a very long line. Concatenating the messages of a task's stream gives exactly what it wrote,
    /// except that a notice replaces any dropped output. Lines from different tasks are interleaved in order of arrival. Messages can
    /// share their <c>Context</c> and <c>Timestamp</c> objects, so clone a message before modifying it.
    /// </returns>
    /// <exception cref="SwarmException">The subscription was rejected, or the leader was unreachable for too long.</exception>
    public virtual async IAsyncEnumerable<LogMessage> ReadAsync(
        LogSelector selector,
        LogSubscriptionOptions? options = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        if (_calls.RejectIfOverloaded(SubscribeMethod) is { } overloaded)
        {
            throw overloaded;
        }

        await foreach (IReadOnlyList<LogMessage> batch in ReadBatchesAsync(selector, options, cancellationToken))
        {
            foreach (LogMessage message in batch)
            {
                yield return message;
            }
        }
    }

    /// <summary>Like <see cref="ReadAsync"/>, but batches lines that arrive together.</summary>
    /// <inheritdoc cref="ReadAsync"/>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual IAsyncEnumerable<IReadOnlyList<LogMessage>> ReadBatchesAsync(
        LogSelector selector,
        LogSubscriptionOptions? options,
        CancellationToken cancellationToken
    )
    {
        options ??= new LogSubscriptionOptions();

        // In the SwarmKit API, a positive tail skips lines from the start, so convert it.
        LogSubscriptionOptions requested = options.Tail > 0 ? options.WithLastLines(options.Tail) : options;
        LogCursors? cursors = null;
        return new CallRetry(_calls.Time).ReadAsync(Open, cancellationToken);

        IAsyncEnumerable<IReadOnlyList<LogMessage>> Open()
        {
            if (cursors is not null)
            {
                return ResumeAsync(cursors);
            }

            cursors = new LogCursors(requested, _calls.Time.GetUtcNow());
            return Subscribe(requested, cursors.Accept);
        }

        async IAsyncEnumerable<IReadOnlyList<LogMessage>> ResumeAsync(LogCursors known)
        {
            if (known.MayMissTail(_calls.Time.GetUtcNow()))
            {
                await foreach (IReadOnlyList<LogMessage> batch in Subscribe(requested.WithFollow(false), known.ResumeTail()))
                {
                    yield return batch;
                }
            }

            await foreach (IReadOnlyList<LogMessage> batch in Subscribe(known.Resume(), known.Accept))
            {
                yield return batch;
            }
        }

        IAsyncEnumerable<IReadOnlyList<LogMessage>> Subscribe(LogSubscriptionOptions lines, Func<LogMessage, bool> accept)
        {
            var request = new SubscribeLogsRequest { Selector = selector, Options = lines };
            var headers = new Metadata { { LogBlocks.Header, "true" } };
            return ApiCalls
                .ReadAllAsync(() => _calls.Logs.SubscribeLogs(request, headers, cancellationToken: cancellationToken), cancellationToken)
                .SelectMany(message => SplitBlocks(message, accept));
        }
    }

    /// <summary>
    /// Like <see cref="ReadAsync"/>, but sorts lines across tasks by timestamp. Logs larger than about 64 MiB may be only partially sorted.
    /// With <c>follow</c>, lines are not sorted, because sorting must wait for the stream to complete.
    /// </summary>
    /// <param name="selector">The services, tasks or nodes to read, by ID.</param>
    /// <param name="options">Selects the lines to read. See <see cref="ReadAsync"/>.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <returns>The log lines.</returns>
    /// <exception cref="SwarmException">The subscription was rejected, or the leader was unreachable for too long.</exception>
    public virtual IAsyncEnumerable<LogMessage> ReadSortedAsync(
        LogSelector selector,
        LogSubscriptionOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        IAsyncEnumerable<LogMessage> messages = ReadAsync(selector, options, cancellationToken);
        return options is { Follow: true } ? messages : LogSorter.SortAsync(messages, MaxSortedBytes);
    }

    private static IEnumerable<IReadOnlyList<LogMessage>> SplitBlocks(SubscribeLogsMessage message, Func<LogMessage, bool> accept)
    {
        List<LogMessage> batch = [];
        foreach (LogMessage block in message.Messages)
        {
            int offset = 0;
            do
            {
                LogMessage line = GetLine(block, offset);
                offset += line.Data.Length;
                if (accept(line))
                {
                    batch.Add(line);
                }

                if (batch.Count == MaxBatchLines)
                {
                    yield return batch;
                    batch = new List<LogMessage>(MaxBatchLines);
                }
            } while (offset < block.Data.Length);
        }

        if (batch.Count > 0)
        {
            yield return batch;
        }
    }

    private static LogMessage GetLine(LogMessage block, int offset)
    {
        ReadOnlyMemory<byte> rest = block.Data.Memory[offset..];
        int end = rest.Span.IndexOf((byte)'\n');
        ReadOnlyMemory<byte> data = end < 0 ? rest : rest[..(end + 1)];
        if (data.Length == block.Data.Length)
        {
            return block;
        }

        var line = new LogMessage
        {
            Context = block.Context,
            Timestamp = block.Timestamp,
            Stream = block.Stream,
            Data = UnsafeByteOperations.UnsafeWrap(data),
        };
        if (block.Attrs.Count > 0)
        {
            line.Attrs.AddRange(block.Attrs);
        }

        return line;
    }
}

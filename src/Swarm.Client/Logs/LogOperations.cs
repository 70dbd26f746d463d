// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Client.Internal;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Reads the output of tasks. Thread-safe.</summary>
public class LogOperations
{
    // Enough for about 200,000 lines.
    private const long MaxSortedBytes = 64 * 1024 * 1024;

    private readonly ApiCalls _calls;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected LogOperations()
        : this(TestDoubles.Calls) { }

    internal LogOperations(ApiCalls calls) => _calls = calls;

    /// <summary>
    /// Reads log lines as nodes send them. The stream ends after the last line. With the option <c>follow</c>, it continues until all
    /// selected tasks have ended and no other task will follow. After an election, it continues without a lost or repeated line.
    /// </summary>
    /// <param name="selector">The ids of the services, tasks or nodes.</param>
    /// <param name="options">
    /// The streams, follow, tail and since. <c>Tail = 100</c> selects the last 100 lines of each task, and <c>WithLastLines(0)</c> only
    /// new lines. Default: all existing lines of both streams.
    /// </param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <returns>
    /// One message per line, or several for a very long line. Concatenating the messages of a task's stream gives exactly what it wrote,
    /// except that a notice replaces any dropped output. Lines from different tasks are interleaved in order of arrival.
    /// </returns>
    /// <exception cref="SwarmException">The subscription was rejected, or no leader was reachable for too long.</exception>
    public virtual async IAsyncEnumerable<LogMessage> ReadAsync(
        LogSelector selector,
        LogSubscriptionOptions? options = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        await foreach (IReadOnlyList<LogMessage> batch in ReadBatchesAsync(selector, options, cancellationToken))
        {
            foreach (LogMessage message in batch)
            {
                yield return message;
            }
        }
    }

    /// <summary>Reads log lines like <see cref="ReadAsync"/>, but returns the lines that arrived together as one list.</summary>
    /// <inheritdoc cref="ReadAsync"/>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual IAsyncEnumerable<IReadOnlyList<LogMessage>> ReadBatchesAsync(
        LogSelector selector,
        LogSubscriptionOptions? options,
        CancellationToken cancellationToken
    )
    {
        options ??= new LogSubscriptionOptions();

        // In SwarmKit's API, a positive number skips the first lines.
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
            return ApiCalls
                .ReadAllAsync(() => _calls.Logs.SubscribeLogs(request, cancellationToken: cancellationToken), cancellationToken)
                .Select(message => message.Messages.Where(accept).ToList())
                .Where(static batch => batch.Count > 0);
        }
    }

    /// <summary>
    /// Reads log lines like <see cref="ReadAsync"/>, but sorts the lines of several tasks by time. Only logs of more than about 64 MiB can have
    /// lines in a wrong order. With the option <c>follow</c>, the lines are not sorted, because they cannot wait for the end.
    /// </summary>
    /// <param name="selector">The ids of the services, tasks or nodes.</param>
    /// <param name="options">The streams, follow, tail and since, as for <see cref="ReadAsync"/>.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <returns>The log lines.</returns>
    /// <exception cref="SwarmException">The subscription was rejected, or no leader was reachable for too long.</exception>
    public virtual IAsyncEnumerable<LogMessage> ReadSortedAsync(
        LogSelector selector,
        LogSubscriptionOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        IAsyncEnumerable<LogMessage> messages = ReadAsync(selector, options, cancellationToken);
        return options is { Follow: true } ? messages : LogSorter.SortAsync(messages, MaxSortedBytes);
    }
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>
/// Persists task states, batching concurrent writes to minimize disk syncs. A task must not proceed until its state is durable, so failed
/// writes are retried indefinitely and reported in <see cref="Problem"/>. Runs only in the agent's mailbox.
/// </summary>
internal sealed partial class StateWriter(TaskStateStore store, Mailbox mailbox, TimeSpan retryDelay, ILogger logger)
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(10);

    private List<TaskStateWrite> _pending = [];
    private readonly HashSet<string> _waiting = new(StringComparer.Ordinal);
    private TaskCompletionSource<bool> _done = CreateCompletionSource();
    private readonly MonotonicClock _clock = new(mailbox.Time);
    private bool _isRunning;
    private DateTimeOffset _logged;
    private CancellationToken _stopping;

    /// <summary>Raised when writes start failing, after <see cref="Problem"/> is set.</summary>
    internal event Action? Failed;

    /// <summary>Raised once for each task that is blocked by a failing write.</summary>
    internal event Action<string>? TaskBlocked;

    /// <summary>Gets the last write's error, or an empty string if it succeeded. Can be read from any thread.</summary>
    internal string Problem { get; private set; } = "";

    internal ITaskBlobStore Blobs => store.Blobs;

    /// <summary>Sets the token that cancels write retries.</summary>
    /// <param name="stopping">A token that is canceled when the agent stops.</param>
    internal void Start(CancellationToken stopping) => _stopping = stopping;

    /// <summary>Writes the state of one task.</summary>
    /// <returns>True once the write is durable, or false if the agent stopped first.</returns>
    internal Task<bool> WriteAsync(TaskStateWrite write)
    {
        _pending.Add(write);
        Task<bool> done = _done.Task;
        if (!_isRunning)
        {
            // Defer to a later mailbox turn so that this turn's writes are batched together.
            _isRunning = true;
            mailbox.Post(RunAsync);
        }

        return done;
    }

    private async Task RunAsync()
    {
        while (_pending.Count > 0)
        {
            List<TaskStateWrite> batch = _pending;
            TaskCompletionSource<bool> done = _done;
            _pending = [];
            _done = CreateCompletionSource();
            done.SetResult(await WriteWithRetriesAsync(batch));
        }

        _isRunning = false;
    }

    private async Task<bool> WriteWithRetriesAsync(List<TaskStateWrite> batch)
    {
        while (true)
        {
            try
            {
                await store.WriteAsync(batch, CancellationToken.None);
                Problem = "";
                _waiting.Clear();
                return true;
            }
            catch (SwarmException e)
            {
                // Throttle logging, because retries are frequent and usually fail with the same error.
                DateTimeOffset now = _clock.Now;
                if (e.Message != Problem || now - _logged >= LogInterval)
                {
                    _logged = now;
                    LogWriteFailed(logger, batch.Count, e.Message);
                }

                ReportProblem(batch, e.Message);
            }

            try
            {
                await Task.Delay(retryDelay, mailbox.Time, _stopping);
            }
            catch (OperationCanceledException)
            {
                return false;
            }
        }
    }

    private void ReportProblem(List<TaskStateWrite> batch, string reason)
    {
        bool isNew = Problem.Length == 0;
        Problem = reason;
        if (isNew)
        {
            Failed?.Invoke();
        }

        foreach (TaskStateWrite write in batch.Concat(_pending))
        {
            if (_waiting.Add(write.TaskId))
            {
                TaskBlocked?.Invoke(write.TaskId);
            }
        }
    }

    private static TaskCompletionSource<bool> CreateCompletionSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    [LoggerMessage(
        EventId = 108,
        EventName = "StatesNotWritten",
        Level = LogLevel.Error,
        Message = "Failed to write the state of {Count} tasks. They are blocked until a retry succeeds: {Reason}"
    )]
    private static partial void LogWriteFailed(ILogger logger, int count, string reason);
}

// SPDX-License-Identifier: Apache-2.0
#pragma warning disable CA1001 // The source that aborts transfers has no timer or wait handle.
using Docker.DotNet;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Archives;

/// <summary>
/// Tracks one container's file transfers. The engine locks a container during a transfer, which blocks even a kill (moby/moby#46782).
/// Thread-safe.
/// </summary>
internal sealed class ArchiveTransfers(EngineAccess access, TimeProvider time)
{
    private static readonly TimeSpan PreemptionDelay = TimeSpan.FromSeconds(1);

    private CancellationTokenSource _abort = new();

    public ArchiveTransfer Begin(CancellationToken cancellationToken) =>
        new(access, time, Volatile.Read(ref _abort).Token, cancellationToken);

    /// <summary>Waits for an urgent engine call, and aborts the transfers that might be blocking it.</summary>
    public async Task PreemptAsync(Task call)
    {
        await using ITimer timer = time.CreateTimer(
            _ => Interlocked.Exchange(ref _abort, new CancellationTokenSource()).Cancel(),
            null,
            PreemptionDelay,
            PreemptionDelay
        );
        await call;
    }
}

/// <summary>One upload or download, which is aborted if the engine stalls, or its caller does while the container is locked.</summary>
internal sealed class ArchiveTransfer : IDisposable
{
    private const int StallSeconds = 30;

    private readonly EngineAccess _access;
    private readonly CancellationToken _caller;
    private readonly CancellationTokenSource _stalled;
    private readonly CancellationTokenSource _any;
    private volatile bool _isWaitingForEngine;

    public ArchiveTransfer(EngineAccess access, TimeProvider time, CancellationToken abort, CancellationToken caller)
    {
        _access = access;
        _caller = caller;
        _stalled = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        _any = CancellationTokenSource.CreateLinkedTokenSource(abort, caller, _stalled.Token);
        Token = _any.Token;
    }

    public CancellationToken Token { get; }

    public void ExpectCaller() => StartStallTimer(isWaitingForEngine: false, TimeSpan.FromSeconds(StallSeconds));

    public void ExpectEngine() => StartStallTimer(isWaitingForEngine: true, _access.CallTimeout);

    public void StopStallTimer() => _stalled.CancelAfter(Timeout.InfiniteTimeSpan);

    /// <summary>Converts a failure of the engine or its connection to the exception that callers expect.</summary>
    public Exception Translate(Exception error)
    {
        if (_caller.IsCancellationRequested)
        {
            return new OperationCanceledException(_caller);
        }

        if (_stalled.IsCancellationRequested && _isWaitingForEngine)
        {
            return _access.CreateTimeoutError(_access.CallTimeout);
        }

        if (Token.IsCancellationRequested)
        {
            return _stalled.IsCancellationRequested
                ? new SwarmException(SwarmErrorCode.DeadlineExceeded, $"the file transfer made no progress for {StallSeconds} s")
                : new SwarmException(SwarmErrorCode.Aborted, "the file transfer was aborted to stop the task or one of its commands");
        }

        if (error is OperationCanceledException || EngineAccess.IsUnreachable(error))
        {
            return _access.CreateUnreachableError(error);
        }

        if (error is not DockerApiException api)
        {
            return error as SwarmException ?? new(SwarmErrorCode.FailedPrecondition, $"cannot copy the files: {error.Message}", error);
        }

        string message = EngineAccess.GetMessage(api);
        if (EngineMessages.FindOverwrittenDirectory(message) is { } directory)
        {
            return new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"cannot write '{directory}': it is a directory. Include the file name in the path",
                error
            );
        }

        bool isFull = EngineMessages.IsNoSpace(message) || EngineMessages.IsOverQuota(message);
        return new SwarmException(
            isFull ? SwarmErrorCode.ResourceExhausted : SwarmErrorCode.InvalidArgument,
            $"the Docker Engine cannot copy the files: {message}",
            error
        );
    }

    public void Dispose()
    {
        _any.Dispose();
        _stalled.Dispose();
    }

    private void StartStallTimer(bool isWaitingForEngine, TimeSpan limit)
    {
        if (!_stalled.IsCancellationRequested)
        {
            _isWaitingForEngine = isWaitingForEngine;
            _stalled.CancelAfter(limit);
        }
    }
}

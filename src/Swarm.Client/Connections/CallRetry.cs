// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>
/// Retries an operation interrupted by an election or a manager shutdown. Fails fast if no manager or leader was reachable to begin with.
/// Not thread-safe.
/// </summary>
/// <param name="wasConnected">
/// True if a manager responded recently, in which case a failure to connect also counts as an interruption.
/// </param>
internal sealed class CallRetry(TimeProvider time, bool wasConnected = false)
{
    /// <summary>The maximum total wait, which is long enough to outlast a SwarmKit election.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan MinDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(1);

    private long _attemptStart = time.GetTimestamp();
    private TimeSpan _waited;
    private int _failures;

    /// <summary>Checks whether a manager rejected a call for lack of a leader.</summary>
    public static bool HasNoLeader(SwarmException error) => error.Reason is RetryProtocol.NoLeaderReason or RetryProtocol.NoQuorumReason;

    /// <summary>Checks whether the manager or leader was lost mid-call, in which case the call may have executed.</summary>
    public static bool IsInterruption(SwarmException error) => IsUnavailable(error) && error.Reason is null && !WasNotSent(error);

    /// <summary>Runs an idempotent operation, retrying after interruptions.</summary>
    public async Task<T> RunAsync<T>(Func<Task<T>> attempt, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await attempt();
            }
            catch (SwarmException e) when (ShouldRetry(e))
            {
                await WaitAsync(cancellationToken);
            }
        }
    }

    /// <summary>Reads a stream, reopening it after each interruption.</summary>
    /// <param name="open">Opens the stream, skipping any items already returned.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    public async IAsyncEnumerable<T> ReadAsync<T>(
        Func<IAsyncEnumerable<T>> open,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        while (true)
        {
            await using (IAsyncEnumerator<T> items = open().GetAsyncEnumerator(cancellationToken))
            {
                while (await TryMoveNextAsync(items) is { } hasItem)
                {
                    if (!hasItem)
                    {
                        yield break;
                    }

                    _waited = TimeSpan.Zero;
                    yield return items.Current;
                }
            }

            await WaitAsync(cancellationToken);
        }
    }

    /// <summary>Records a failed attempt and decides whether to retry.</summary>
    public bool ShouldRetry(SwarmException error, DateTime? deadline = null)
    {
        // After an interruption, only a retry with the same idempotency key can tell the outcome, so outlast an overload too.
        bool isTemporary = HasNoLeader(error) || LoadShedding.GetRetryDelay(error) is not null;
        bool isStillLost = WasNotSent(error) ? wasConnected || _failures > 0 : isTemporary && _failures > 0;
        isStillLost |= error.Reason == RetryProtocol.NodeStartingReason;
        if (!IsUnavailable(error) || !(IsInterruption(error) || isStillLost))
        {
            return false;
        }

        TimeSpan duration = time.GetElapsedTime(_attemptStart);
        if (isStillLost)
        {
            _waited += duration;
        }
        else if (duration >= MaxWait)
        {
            // A stream that stayed open this long was healthy, even if idle, so reset the retry budget.
            _waited = TimeSpan.Zero;
        }

        _failures++;
        return _waited < MaxWait && (deadline is null || time.GetUtcNow().UtcDateTime + MaxDelay < deadline);
    }

    /// <summary>Waits before the next attempt, with exponential backoff.</summary>
    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        TimeSpan delay = ExponentialBackoff.GetDelay(MinDelay, MaxDelay, _failures);
        _waited += delay;
        await Task.Delay(delay, time, cancellationToken);
        _attemptStart = time.GetTimestamp();
    }

    /// <summary>
    /// Checks whether an error was caused by losing the manager, leader or connection. A stream reset can surface with any status code.
    /// </summary>
    public static bool IsUnavailable(SwarmException error) =>
        error.Code is SwarmErrorCode.Unavailable or SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown
        || (error.InnerException is RpcException cause && RpcErrors.IsTransportError(cause));

    /// <summary>Checks whether a call failed before it reached a manager.</summary>
    public static bool WasNotSent(SwarmException error) =>
        RpcErrors.Classify(new RpcException(new Status(StatusCode.Unavailable, "", error))) == CallFailure.NotSent;

    // Returns null if the stream must be reopened.
    private async ValueTask<bool?> TryMoveNextAsync<T>(IAsyncEnumerator<T> items)
    {
        try
        {
            return await items.MoveNextAsync();
        }
        catch (SwarmException e) when (ShouldRetry(e))
        {
            return null;
        }
    }
}

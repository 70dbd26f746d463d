// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>
/// Retries one operation that an election or the stop of a manager has interrupted. If no manager or no leader was reachable from the start,
/// the operation fails without a retry. Not thread-safe.
/// </summary>
/// <param name="wasConnected">True if a manager has responded a moment ago. Then a missing connection is an interruption, too.</param>
internal sealed class CallRetry(TimeProvider time, bool wasConnected = false)
{
    /// <summary>The maximum time to wait. It is longer than an election of SwarmKit's managers.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan MinDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(1);

    private long _attemptStart = time.GetTimestamp();
    private TimeSpan _waited;
    private int _failures;

    /// <summary>Checks whether a manager has rejected a call, because it has no leader.</summary>
    public static bool HasNoLeader(SwarmException error) => error.Reason is RetryProtocol.NoLeaderReason or RetryProtocol.NoQuorumReason;

    /// <summary>Checks whether a call has lost its manager or its leader, so that it may have been executed.</summary>
    public static bool IsInterruption(SwarmException error) => IsUnavailable(error) && error.Reason is null && !WasNotSent(error);

    /// <summary>Runs an idempotent operation until it is not interrupted.</summary>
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

    /// <summary>Reads a stream, and opens it again after each interruption.</summary>
    /// <param name="open">Opens the stream. It must leave out the items that it has returned before.</param>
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

    /// <summary>Counts a failed attempt, and decides whether another one follows.</summary>
    public bool ShouldRetry(SwarmException error, DateTime? deadline = null)
    {
        bool isStillLost = WasNotSent(error) ? wasConnected || _failures > 0 : HasNoLeader(error) && _failures > 0;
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
            // A stream without messages has worked since the last interruption.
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

    /// <summary>Checks whether an error comes from a missing manager, leader or connection. A reset stream can have any code.</summary>
    public static bool IsUnavailable(SwarmException error) =>
        error.Code is SwarmErrorCode.Unavailable or SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown
        || (error.InnerException is RpcException cause && RpcErrors.IsTransportError(cause));

    /// <summary>Checks whether a call failed before it reached a manager.</summary>
    public static bool WasNotSent(SwarmException error) =>
        RpcErrors.WasNotSent(new RpcException(new Status(StatusCode.Unavailable, "", error)));

    // Null if the stream must be opened again.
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

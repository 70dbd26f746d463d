// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>
/// The retry policy that lets a node's calls ride out a leader election. Use <see cref="RetryAsync"/> for a single call, and the other
/// members for a custom loop, such as a stream or a batching sender. Thread-safe, and safe to use on dedicated-thread mailboxes.
/// </summary>
public static class ManagerCalls
{
    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>Gets how long to keep retrying before reporting an outage: 10 seconds, which is longer than an election.</summary>
    public static TimeSpan MaxOutage => TimeSpan.FromSeconds(10);

    /// <summary>
    /// Converts an exception from a failed, canceled or disconnected call. Returns null for other exceptions, which indicate a bug.
    /// </summary>
    public static SwarmException? AsCallError(Exception error)
    {
        ArgumentNullException.ThrowIfNull(error);
        return IsCallError(error) ? ToError(error) : null;
    }

    /// <summary>Checks whether an exception comes from a failed, canceled or disconnected call, rather than from a bug.</summary>
    internal static bool IsCallError(Exception error) =>
        error is RpcException or SwarmException or OperationCanceledException or ObjectDisposedException;

    /// <summary>Converts an exception that <see cref="IsCallError"/> accepts into one with an error code.</summary>
    internal static SwarmException ToError(Exception error) =>
        error switch
        {
            SwarmException known => known,
            RpcException { StatusCode: StatusCode.DeadlineExceeded } => new SwarmException(
                SwarmErrorCode.DeadlineExceeded,
                "the manager did not respond in time",
                error
            ),
            RpcException failed => RpcErrors.ToSwarmException(failed),
            _ => new SwarmException(SwarmErrorCode.Unavailable, "the connection to the manager was closed", error),
        };

    /// <summary>Creates the error for a caller whose attempts have failed for <see cref="MaxOutage"/>.</summary>
    /// <param name="cause">The last attempt's error.</param>
    /// <param name="advice">A sentence that tells the caller what to do next.</param>
    public static SwarmException CreateOutageError(SwarmException cause, string advice)
    {
        ArgumentNullException.ThrowIfNull(cause);
        ArgumentNullException.ThrowIfNull(advice);
        if (cause.Reason == OtherCluster.StoppedReason)
        {
            return new SwarmException(cause.Code, cause.Message, cause) { Reason = cause.Reason };
        }

        string message = $"no leader has completed the call in {MaxOutage.TotalSeconds:0} s ({cause.Message.TrimEnd('.')}). {advice}";
        return new SwarmException(SwarmErrorCode.Unavailable, message, cause);
    }

    /// <summary>Retries an idempotent call for up to <see cref="MaxOutage"/>. Only <c>InvalidArgument</c> is not retried.</summary>
    /// <exception cref="SwarmException">The manager's rejection, or Unavailable if no leader responded.</exception>
    public static async Task<T> RetryAsync<T>(Func<Task<T>> call, TimeProvider time, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(call);
        ArgumentNullException.ThrowIfNull(time);

        // Time the outage from the first failure, because a long poll may have been healthy for a long time before failing.
        long? started = null;
        for (int failures = 1; ; failures++)
        {
            try
            {
                return await call();
            }
            catch (Exception e) when (IsCallError(e))
            {
                started ??= time.GetTimestamp();
                SwarmException error = ToError(e);
                TimeSpan delay = LoadShedding.GetRetryDelay(error) is { } requested
                    ? RetryProtocol.GetBackoff(requested, failures, new SeededRandom((ulong)time.GetTimestamp()))
                    : ExponentialBackoff.GetDelay(FirstRetryDelay, MaxRetryDelay, failures);
                await Task.Delay(delay, time, cancellationToken);
                if (error.Code == SwarmErrorCode.InvalidArgument || time.GetElapsedTime(started.Value) >= MaxOutage)
                {
                    throw IsRejection(error.Code) || error.Reason == LoadShedding.Reason
                        ? error
                        : CreateOutageError(error, "Try again later");
                }
            }
        }
    }

    private static bool IsRejection(SwarmErrorCode code) =>
        code
            is SwarmErrorCode.InvalidArgument
                or SwarmErrorCode.NotFound
                or SwarmErrorCode.PermissionDenied
                or SwarmErrorCode.FailedPrecondition
                or SwarmErrorCode.ResourceExhausted
                or SwarmErrorCode.Unimplemented;
}

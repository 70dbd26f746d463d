// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

// How a host repeats its calls.
internal sealed partial class ManagerRouter
{
    /// <summary>The time without a response after which a caller gets an error. It is longer than an election.</summary>
    public static readonly TimeSpan MaxOutage = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private IRpcConnection? _shared;
    private int _sharedFailures;

    /// <summary>Gets whether an exception is the failure of a call, and not a bug.</summary>
    public static bool IsCallError(Exception error) =>
        error is RpcException or SwarmException or OperationCanceledException or ObjectDisposedException;

    public static SwarmException ToError(Exception error) =>
        error switch
        {
            SwarmException known => known,
            RpcException { StatusCode: StatusCode.DeadlineExceeded } => new SwarmException(
                SwarmErrorCode.DeadlineExceeded,
                "the manager has not responded in time",
                error
            ),
            RpcException failed => RpcErrors.ToSwarmException(failed),
            _ => new SwarmException(SwarmErrorCode.Unavailable, "the connection to the manager was closed", error),
        };

    public static TimeSpan GetRetryDelay(int failures) => ExponentialBackoff.GetDelay(FirstRetryDelay, MaxRetryDelay, failures);

    /// <summary>Creates the error for a caller whose attempts have failed for <see cref="MaxOutage"/>.</summary>
    public static SwarmException CreateOutageError(SwarmException cause, string advice)
    {
        if (cause.Reason == OtherCluster.StoppedReason)
        {
            return new SwarmException(cause.Code, cause.Message, cause) { Reason = cause.Reason };
        }

        string message = $"no leader has responded for {MaxOutage.TotalSeconds:0} s ({cause.Message.TrimEnd('.')}). {advice}";
        return new SwarmException(SwarmErrorCode.Unavailable, message, cause);
    }

    /// <summary>Repeats an idempotent call with exponential backoff, for <see cref="MaxOutage"/>.</summary>
    /// <exception cref="SwarmException">The rejection by the manager, or Unavailable.</exception>
    public static async Task<T> RetryAsync<T>(Func<Task<T>> call, TimeProvider time, CancellationToken cancellationToken)
    {
        // A long poll can fail after a long time in which all was well. So the outage begins with the first failure.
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
                await Task.Delay(GetRetryDelay(failures), time, cancellationToken);
                SwarmException error = ToError(e);
                if (error.Code == SwarmErrorCode.InvalidArgument || time.GetElapsedTime(started.Value) >= MaxOutage)
                {
                    throw IsRejection(error.Code) ? error : CreateOutageError(error, "Try again later");
                }
            }
        }
    }

    /// <summary>Calls any manager with <see cref="RetryAsync"/>, and another one after each failure. The callers share a connection.</summary>
    /// <param name="call">The call. It must be idempotent.</param>
    /// <param name="timeout">The timeout of one attempt.</param>
    /// <param name="cancellationToken">Cancels all attempts.</param>
    public Task<T> CallAsync<T>(Func<CallInvoker, CancellationToken, Task<T>> call, TimeSpan timeout, CancellationToken cancellationToken)
    {
        return RetryAsync(AttemptAsync, context.Time, cancellationToken);

        async Task<T> AttemptAsync()
        {
            using var limit = new CancellationTokenSource(timeout, context.Time);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
            if (Volatile.Read(ref _shared) is { } old && IsOutdated(old))
            {
                await CloseSharedAsync(old);
            }

            IRpcConnection connection = GetShared();
            try
            {
                return await call(connection.Invoker, end.Token);
            }
            catch (Exception e) when (IsCallError(e) && !cancellationToken.IsCancellationRequested)
            {
                await CloseSharedAsync(connection);
                throw limit.IsCancellationRequested
                    ? new SwarmException(SwarmErrorCode.Unavailable, "the manager has not responded", e)
                    : ToError(e);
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

    // Each second attempt uses the own manager also without a leader, because it can be the only one that runs.
    private IRpcConnection GetShared()
    {
        lock (_gate)
        {
            _shared ??= _sharedFailures % 2 == 0 ? ConnectToOwn(isVital: false) : null;
            _shared ??= Connect(own.Manager is null ? _sharedFailures : _sharedFailures / 2, isVital: false);
            return _shared;
        }
    }

    private ValueTask CloseSharedAsync(IRpcConnection? connection)
    {
        lock (_gate)
        {
            if (connection is null || _shared != connection)
            {
                return ValueTask.CompletedTask;
            }

            _shared = null;
            _sharedFailures = (_sharedFailures + 1) % int.MaxValue;
        }

        return connection.DisposeAsync();
    }
}

// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Hosting;

// Retry and failover for calls to managers.
internal sealed partial class ManagerRouter
{
    private readonly Lock _gate = new();
    private IRpcConnection? _shared;
    private int _sharedFailures;

    /// <summary>Calls any manager with retries, switching after each failure. Callers share a connection.</summary>
    /// <param name="call">The call. It must be idempotent.</param>
    /// <param name="timeout">The per-attempt timeout.</param>
    /// <param name="cancellationToken">Cancels all attempts.</param>
    public Task<T> CallAsync<T>(Func<CallInvoker, CancellationToken, Task<T>> call, TimeSpan timeout, CancellationToken cancellationToken)
    {
        return ManagerCalls.RetryAsync(AttemptAsync, context.Time, cancellationToken);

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
            catch (Exception e) when (ManagerCalls.IsCallError(e) && !cancellationToken.IsCancellationRequested)
            {
                await CloseSharedAsync(connection);
                throw limit.IsCancellationRequested
                    ? new SwarmException(SwarmErrorCode.Unavailable, "the manager has not responded", e)
                    : ManagerCalls.ToError(e);
            }
        }
    }

    // Every other attempt uses the local manager even if it has no leader, because it may be the only one running.
    private IRpcConnection GetShared()
    {
        lock (_gate)
        {
            _shared ??= _sharedFailures % 2 == 0 ? ConnectToLocal(isCritical: false) : null;
            _shared ??= Connect(own.Manager is null ? _sharedFailures : _sharedFailures / 2, isCritical: false);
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

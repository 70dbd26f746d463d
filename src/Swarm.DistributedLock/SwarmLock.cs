// SPDX-License-Identifier: Apache-2.0
using Medallion.Threading;
using Microsoft.Extensions.Logging;
using Swarm.Jobs;

namespace Swarm.DistributedLock;

/// <inheritdoc/>
#pragma warning disable RS0030 // The interface's blocking methods must not depend on the caller's context.
internal sealed partial class SwarmLock(string name, IClusterLocks locks, ILogger logger) : IDistributedLock
{
    public string Name => name;

    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        Block(() => TryAcquireAsync(timeout, cancellationToken));

    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Block(() => AcquireAsync(timeout, cancellationToken));

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(
        TimeSpan timeout = default,
        CancellationToken cancellationToken = default
    )
    {
        if (timeout != Timeout.InfiniteTimeSpan)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, TimeSpan.FromMilliseconds(int.MaxValue));
        }

        return WaitAsync(timeout, cancellationToken);
    }

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default
    )
    {
        return RequireAsync(TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken));

        async ValueTask<IDistributedSynchronizationHandle> RequireAsync(ValueTask<IDistributedSynchronizationHandle?> attempt) =>
            await attempt ?? throw new TimeoutException($"Failed to acquire lock '{name}' within {timeout}.");
    }

    private static T Block<T>(Func<ValueTask<T>> start)
    {
        SynchronizationContext? context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            Task<T> task = TaskScheduler.Current == TaskScheduler.Default ? start().AsTask() : Task.Run(() => start().AsTask());
            return task.GetAwaiter().GetResult();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    [LoggerMessage(
        EventId = 1601,
        Level = LogLevel.Warning,
        Message = "a handle for lock '{Name}' was garbage collected without being disposed. Releasing the lock now"
    )]
    private static partial void HandleAbandoned(ILogger logger, string name);

    private async ValueTask<IDistributedSynchronizationHandle?> WaitAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        IClusterLock? held =
            timeout == Timeout.InfiniteTimeSpan
                ? await locks.AcquireAsync(name, cancellationToken)
                : await locks.TryAcquireAsync(name, timeout, cancellationToken);
        return held is null ? null : new Handle(held, () => HandleAbandoned(logger, name));
    }

    private sealed class Handle(IClusterLock held, Action onAbandoned) : IDistributedSynchronizationHandle
    {
        private volatile bool _isDisposed;

        // Other providers release abandoned handles on finalization, so libraries may rely on it.
        ~Handle()
        {
            Task.Run(async () =>
            {
                await held.DisposeAsync();
                onAbandoned();
            });
        }

        public CancellationToken HandleLostToken
        {
            get
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                return held.Lost;
            }
        }

        public void Dispose()
        {
            GC.SuppressFinalize(this);
            Block(async () =>
            {
                await DisposeAsync();
                return true;
            });
        }

        public ValueTask DisposeAsync()
        {
            _isDisposed = true;
            GC.SuppressFinalize(this);
            return held.DisposeAsync();
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Guest;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>What a <see cref="GuestClient"/> needs from the guest's container.</summary>
internal interface IGuestContainer
{
    /// <summary>Connects to the guest.</summary>
    /// <param name="isReturning">Whether anyone may have attached before.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="SwarmException">Unavailable: the engine is unreachable, or the container is not running.</exception>
    Task<IGuestStreams> AttachAsync(bool isReturning, CancellationToken cancellationToken);

    /// <summary>Waits for the container to stop, and returns the exception that explains it.</summary>
    Task<Exception> WaitAsync(CancellationToken cancellationToken);

    /// <summary>Kills everything in the container. It is removed too, unless it belongs to a sandbox that can be resumed.</summary>
    Task KillAsync(CancellationToken cancellationToken);
}

/// <summary>
/// Stays connected to a container's guest through engine restarts and broken connections. If the guest lies, stops answering or doesn't
/// kill what it must, the client kills the container. Thread-safe.
/// </summary>
#pragma warning disable CA2213 // Neither the semaphore nor the token sources have a wait handle or a timer.
internal sealed class GuestClient(IGuestContainer container, Func<TimeSpan> getLease, DockerExecutorOptions options, TimeProvider time)
    : IDisposable
{
    public static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(30);

    private const int MaxSilences = 2;
    private const long MaxEngineFileBytes = 1 << 20;

    private readonly SemaphoreSlim _connecting = new(1);
    private readonly CancellationTokenSource _disposed = new();
    private readonly CancellationTokenSource _ended = new();
    private volatile GuestConnection? _connection;
    private volatile Exception? _eviction;
    private Exception? _end;
    private Task? _watching;
    private long? _connectedAt;
    private int _silences;

    /// <summary>Gets why the guest is gone for good, or null if it may be running. Every later call throws this exception.</summary>
    public Exception? End => Volatile.Read(ref _end);

    /// <summary>Gets or sets whether the container may have stopped before the first connection. False if it was just started.</summary>
    public bool MayHaveStopped { get; set; } = true;

    /// <summary>Gets the free space of the container's disk at the last renewal, or 0 if unknown.</summary>
    public long FreeBytes { get; private set; }

    /// <exception cref="SwarmException">Unavailable: try again.</exception>
    public async Task<GuestConnection> ConnectAsync(CancellationToken cancellationToken)
    {
        using var any = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _ended.Token, _disposed.Token);
        try
        {
            await _connecting.WaitAsync(any.Token);
            try
            {
                return _connection is { Closed.IsCompleted: false } open ? open : await ReconnectAsync(any.Token);
            }
            finally
            {
                _connecting.Release();
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw End ?? new TaskControllerException(TaskControllerErrorKind.Closed, "the task's controller is closed");
        }
    }

    /// <summary>Repeats an idempotent call until it gets an answer, or for at most <paramref name="limit"/>.</summary>
    public async Task<T> RetryAsync<T>(Func<GuestConnection, Task<T>> call, TimeSpan? limit, CancellationToken cancellationToken)
    {
        long started = time.GetTimestamp();
        while (true)
        {
            try
            {
                return await call(await ConnectAsync(cancellationToken));
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable && !(time.GetElapsedTime(started) > limit))
            {
                // ConnectAsync paces the attempts.
            }
        }
    }

    /// <summary>Performs an idempotent operation that may take any time.</summary>
    public Task<Reader> WaitAsync(Operation operation, Writer? arguments, CancellationToken cancellationToken) =>
        RetryAsync(guest => guest.CallAsync(operation, arguments, cancellationToken), limit: null, cancellationToken);

    /// <summary>Performs an idempotent operation that an honest guest answers at once.</summary>
    public Task<Reader> CallAsync(Operation operation, Writer? arguments, CancellationToken cancellationToken) =>
        RetryAsync(
            async guest =>
            {
                using GuestChannel channel = guest.Open(operation, arguments);
                channel.StallTimeout = KillTimeout;
                return await channel.ReadResultAsync(cancellationToken);
            },
            options.CallTimeout,
            cancellationToken
        );

    /// <summary>Waits for work that ends with a kill. If the guest takes too long or reports an error, kills the container.</summary>
    public async Task EnforceAsync(Func<CancellationToken, Task> kill, CancellationToken cancellationToken)
    {
        using var limit = new CancellationTokenSource(KillTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        try
        {
            await kill(either.Token);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested && !_disposed.IsCancellationRequested)
        {
            if (End is null && e is OperationCanceledException or SwarmException)
            {
                await EvictAsync("its guest process did not kill a program in time", cancellationToken);
            }
        }
    }

    /// <summary>Kills the container to protect the node.</summary>
    public async Task EvictAsync(string reason, CancellationToken cancellationToken)
    {
        var end = new TaskExitException($"evicted: {reason}") { IsEvicted = true };
        _eviction = end;
        try
        {
            await container.KillAsync(cancellationToken);
        }
        catch
        {
            _eviction = null;
            throw;
        }

        SetEnd(end);
    }

    /// <summary>Sends a longer lease now instead of at the next renewal. A new connection starts with a renewal anyway.</summary>
    public void RenewLease() => _ = _connection?.CallAsync(Operation.Renew, new Writer().Add(getLease()), _disposed.Token);

    public void SetEnd(Exception end)
    {
        Interlocked.CompareExchange(ref _end, end, null);
        _ended.Cancel();
        _connection?.Dispose();
    }

    public void Dispose()
    {
        _disposed.Cancel();
        _connection?.Dispose();
    }

    private async Task<GuestConnection> ReconnectAsync(CancellationToken stop)
    {
        // Attaching to a stopped container waits for its next start, so a failure needs a second opinion.
        bool isReturning = _connectedAt is not null || MayHaveStopped;
        if (isReturning)
        {
            _watching ??= WatchAsync();
        }

        SwarmException? last = _connection is null ? null : await _connection.Closed;
        if (last?.Reason == GuestConnection.HostileReason || _silences >= MaxSilences)
        {
            await PaceAsync(stop);
            await EvictAsync(_silences >= MaxSilences ? "its guest process stopped answering" : $"the node {last!.Message}", stop);
        }

        await PaceAsync(stop);
        var connection = new GuestConnection(await container.AttachAsync(isReturning, stop), getLease, time) { OnRenewed = OnRenewed };
        _connection = connection;
        try
        {
            stop.ThrowIfCancellationRequested();
            await connection.GreetAsync(stop);
        }
        catch (Exception e)
        {
            _silences += e is SwarmException { Reason: GuestConnection.SilentReason } ? 1 : 0;
            connection.Dispose();
            throw;
        }

        _silences = 0;
        _ = StayConnectedAsync(connection);
        return connection;
    }

    private async Task PaceAsync(CancellationToken stop)
    {
        TimeSpan delay = _connectedAt is { } at ? options.ReconnectDelay - time.GetElapsedTime(at) : TimeSpan.Zero;
        await Task.Delay(delay > TimeSpan.Zero ? delay : TimeSpan.Zero, time, stop);
        _connectedAt = time.GetTimestamp();
    }

    // The lease must be renewed even if nobody is using the container.
    private async Task StayConnectedAsync(GuestConnection connection)
    {
        await connection.Closed;
        try
        {
            await RetryAsync(Task.FromResult, limit: null, CancellationToken.None);
        }
        catch (Exception)
        {
            // The guest or its controller is gone, which the next caller finds out too.
        }
    }

    private async Task WatchAsync()
    {
        try
        {
            Exception end = await container.WaitAsync(_disposed.Token);
            SetEnd(_eviction ?? end);
        }
        catch (OperationCanceledException)
        {
            // The controller is closed.
        }
    }

    private void OnRenewed(long engineFileBytes, long freeBytes)
    {
        FreeBytes = freeBytes;

        // A container that was given CAP_DAC_OVERRIDE can still write to these files.
        if (engineFileBytes > MaxEngineFileBytes)
        {
            _connection?.Reject("/etc/hostname, /etc/hosts and /etc/resolv.conf exceed 1 MiB");
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Layers;
using Swarm.Agent.Tasks;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Agent.Requests;

/// <summary>
/// One <see cref="NodeDataRequest"/> in progress, with its open files. It is driven from the agent's mailbox, and does everything that
/// blocks in <see cref="Mailbox"/>.
/// </summary>
#pragma warning disable CA1001 // The token source has no timer, and an executor may outlast the call.
internal sealed class DataCall(TaskChannel channel, LayerStore store, Mailbox mailbox)
#pragma warning restore CA1001
{
    private readonly CancellationTokenSource _stop = new();

    // Used only in Mailbox.
    private readonly List<IDisposable> _files = [];
    private Exception? _error;
    private long _progress;
    private long _steps;
    private int _pendingDiskWork;
    private bool _isInExecutor;

    public TaskChannel Channel => channel;

    public NodeDataRequest Request => channel.Request.Data;

    /// <summary>Gets or sets the mailbox for blocking work. It is shared with other calls until this one takes its own.</summary>
    public Mailbox Mailbox { get; set; } = mailbox;

    /// <summary>Gets or sets whether the leader expects progress frames. For a write, it would take the first one for the offset.</summary>
    public bool MayReport { get; set; }

    public CancellationToken Token => _stop.Token;

    /// <summary>Gets the first failure, which an executor may have wrapped or swallowed.</summary>
    public Exception? Error => Volatile.Read(ref _error);

    public long Progress => Interlocked.Read(ref _progress);

    /// <summary>Gets a number that changes whenever the call gets further, even with work that <see cref="Progress"/> doesn't count.</summary>
    public long Steps => Interlocked.Read(ref _steps);

    /// <summary>Gets whether the call depends only on its executor, which has its own time limits for an engine that is silent.</summary>
    public bool IsWaitingForExecutor => _isInExecutor && Volatile.Read(ref _pendingDiskWork) == 0;

    public void AddProgress(long bytes) => Interlocked.Add(ref _progress, bytes);

    /// <summary>Notes that the call got further. Thread-safe.</summary>
    public void AddStep() => Interlocked.Increment(ref _steps);

    /// <summary>Records a failure, and returns the first one. Thread-safe.</summary>
    public Exception Fail(Exception error) => Interlocked.CompareExchange(ref _error, error, null) ?? error;

    public void Cancel() => _stop.Cancel();

    public void Abort(string reason)
    {
        Fail(new SwarmException(SwarmErrorCode.Aborted, reason));
        Cancel();
    }

    /// <summary>Waits until a condition has held. Throws if the call or the scope ends first.</summary>
    public async Task UntilAsync(TaskScope scope, Func<bool> condition)
    {
        using CancellationTokenRegistration registration = scope.NotifyOn(Token);
        await scope.UntilAsync(() => condition() || Token.IsCancellationRequested);
        scope.ThrowIfClosed(Token);
    }

    /// <summary>Calls an executor in a scope's executor mailbox, and returns only once the executor has.</summary>
    public async Task<T> CallAsync<T>(TaskScope scope, Func<CancellationToken, Task<T>> call)
    {
        using CancellationTokenRegistration registration = scope.NotifyOn(Token);
        T result = default!;
        _isInExecutor = true;
        Exception? error = await scope.CallAsync(async token => result = await call(token), () => Token.IsCancellationRequested);
        _isInExecutor = false;
        return (Error ?? error) is { } failure ? throw failure : result;
    }

    /// <inheritdoc cref="CallAsync{T}"/>
    public Task CallAsync(TaskScope scope, Func<CancellationToken, Task> call) => CallAsync<bool>(scope, async token =>
        {
            await call(token);
            return true;
        });

    /// <summary>Runs blocking work, unless the call has failed or ended. Thread-safe.</summary>
    public Task<T> InvokeAsync<T>(Func<T> work)
    {
        Interlocked.Increment(ref _pendingDiskWork);
        return Mailbox.InvokeAsync(() =>
        {
            try
            {
                Token.ThrowIfCancellationRequested();
                return Error is { } error ? throw error : work();
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                Fail(e);
                throw;
            }
            finally
            {
                Interlocked.Decrement(ref _pendingDiskWork);
                AddStep();
            }
        });
    }

    /// <summary>Opens a file, which is closed at the latest when the call ends.</summary>
    public Task<T> OpenAsync<T>(Func<T> open)
        where T : IDisposable =>
        InvokeAsync(() =>
        {
            T file = open();
            _files.Add(file);
            return file;
        });

    public Task VerifyAsync(Layer layer) => Mailbox.RunAsync(() => store.VerifyAsync(layer, OnHashedAsync, Token));

    /// <summary>Notes that a part of a layer was hashed. Thread-safe.</summary>
    public Task OnHashedAsync(long offset, ReadOnlyMemory<byte> data)
    {
        AddStep();
        return Task.CompletedTask;
    }

    public async Task<ContentSource> ReadAsync(Layer layer) => new(this, await OpenAsync(() => store.Open(layer)), countsAsProgress: true);

    public async Task<ContentSink> WriteAsync(Layer layer, long maxBytes) =>
        new(this, await OpenAsync(() => store.Create(layer)), LayerStore.ToLimit(maxBytes), isIndex: false);

    /// <summary>Closes one file, or all. That deletes those that were being written.</summary>
    public Task CloseAsync(IDisposable? only = null) =>
        Mailbox.InvokeAsync(() =>
        {
            foreach (IDisposable file in _files.FindAll(open => only is null || open == only))
            {
                _files.Remove(file);
                try
                {
                    file.Dispose();
                }
                catch (SwarmException)
                {
                    // The next collection deletes it.
                }
            }

            return true;
        });
}

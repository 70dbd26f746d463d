// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Threading;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>
/// Owns the concurrent work of one supervised task. It acts as a condition variable: code waits until a predicate holds, and whoever
/// changes the state calls <see cref="Notify"/>. Unlike combined tasks and tokens, this never leaves the agent's mailbox.
/// </summary>
internal sealed class TaskScope(Mailbox mailbox, Mailbox executorMailbox, Action<Exception> onCallbackError)
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    private readonly MonotonicClock _clock = new(mailbox.Time);
    private readonly List<Watcher> _watchers = [];
    private int _running;
    private bool _isRemoved;

    public Mailbox Mailbox => mailbox;

    public TimeProvider Time => mailbox.Time;

    /// <summary>Gets whether the task is being removed, or the agent is stopping.</summary>
    public bool IsStopped { get; private set; }

    public void Notify()
    {
        foreach (Watcher watcher in _watchers.FindAll(static candidate => candidate.Condition()))
        {
            _watchers.Remove(watcher);
            watcher.Action();
        }
    }

    /// <summary>Lets predicates depend on a token, until the registration is disposed.</summary>
    public CancellationTokenRegistration NotifyOn(CancellationToken token) => token.Register(() => mailbox.Post(Notify));

    /// <summary>Waits until a condition holds, the timeout elapses or the scope stops.</summary>
    /// <returns>Whether the condition holds now.</returns>
    public async Task<bool> UntilAsync(Func<bool> condition, TimeSpan? limit = null)
    {
        await WaitAsync(() => IsStopped || condition(), limit);
        return condition();
    }

    /// <summary>Calls executor code in its own mailbox. The call is canceled when the scope stops or the condition holds.</summary>
    /// <returns>The exception that the call threw, or null.</returns>
    public async Task<Exception?> CallAsync(Func<CancellationToken, Task> call, Func<bool>? cancelWhen = null)
    {
        // Never disposed: it has no timer, and the cancellation may race with the end of the call.
        var source = new CancellationTokenSource();
        var watcher = new Watcher(
            () => IsStopped || cancelWhen?.Invoke() == true,
            () => executorMailbox.Post(() => CancellationGuard.Cancel(source, onCallbackError))
        );
        if (watcher.Condition())
        {
            return new OperationCanceledException();
        }

        _watchers.Add(watcher);
        Exception? error = await CleanUpAsync(() => call(source.Token));
        _watchers.Remove(watcher);
        return error;
    }

    /// <summary>Like <see cref="CallAsync"/>, but runs even if the scope has stopped.</summary>
    public async Task<Exception?> CleanUpAsync(Func<Task> call)
    {
        try
        {
            await TrackAsync(executorMailbox.RunAsync(call));
            return null;
        }
        catch (Exception e)
        {
            return e;
        }
    }

    /// <summary>Makes <see cref="StopAsync"/> wait for background work, and notifies when it completes. The work must not throw.</summary>
    public void Track(Task work) => mailbox.Observe(TrackAsync(work));

    /// <summary>Releases all waiters, cancels all calls and waits for background work to finish.</summary>
    public Task StopAsync(bool isRemoved)
    {
        _isRemoved |= isRemoved;
        IsStopped = true;
        Notify();
        return WaitAsync(() => _running == 0, StopTimeout);
    }

    /// <summary>Throws if the scope has stopped or the client has disconnected.</summary>
    public void ThrowIfClosed(CancellationToken closed)
    {
        if (_isRemoved)
        {
            throw new SwarmException(SwarmErrorCode.NotFound, "the task was removed") { Reason = TaskChannel.TaskGoneReason };
        }

        if (IsStopped || closed.IsCancellationRequested)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, IsStopped ? "the task's node is stopping" : "the stream was closed");
        }
    }

    private async Task TrackAsync(Task work)
    {
        _running++;
        try
        {
            await work;
        }
        finally
        {
            _running--;
            Notify();
        }
    }

    private async Task WaitAsync(Func<bool> condition, TimeSpan? limit)
    {
        if (condition())
        {
            return;
        }

        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var watcher = new Watcher(condition, () => done.TrySetResult());
        MailboxTimer? timer = limit is null ? null : new MailboxTimer(mailbox, () => _clock.Now, watcher.Action);
        timer?.Set(_clock.Now + limit);
        _watchers.Add(watcher);
        await done.Task;
        _watchers.Remove(watcher);
        timer?.Stop();
    }

    private sealed record Watcher(Func<bool> Condition, Action Action);
}

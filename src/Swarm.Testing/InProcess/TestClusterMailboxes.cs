// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Testing;

/// <summary>
/// Creates thread pool mailboxes and tracks their pending work so that a test can wait for them all to go idle. This type is thread-safe.
/// </summary>
internal sealed class TestClusterMailboxes : IMailboxFactory
{
    private const int MaxDescribed = 5;
    private readonly Lock _lock = new();
    private readonly ThreadPoolMailboxFactory _mailboxes;

    // Work item counts per mailbox since the cluster was last idle.
    private readonly Dictionary<string, (int Unfinished, int Finished)> _work = new(StringComparer.Ordinal);
    private int _pending;
    private MailboxExceptionEventArgs? _failure;
    private TaskCompletionSource? _idle;

    public TestClusterMailboxes(TimeProvider time)
    {
        _mailboxes = new ThreadPoolMailboxFactory(time);
        _mailboxes.UnhandledException += OnUnhandled;
    }

    public TimeProvider Time => _mailboxes.Time;

    public Mailbox Create(string name) => new Counted(this, _mailboxes.Create(name));

    /// <summary>Throws if any mailbox has had an unhandled exception.</summary>
    /// <exception cref="InvalidOperationException">Wraps the first unhandled exception.</exception>
    public void ThrowIfFailed()
    {
        if (Volatile.Read(ref _failure) is { } failure)
        {
            throw new InvalidOperationException(
                $"unhandled exception in the mailbox '{failure.MailboxName}': {failure.Exception.Message}",
                failure.Exception
            );
        }
    }

    /// <summary>Returns a task that completes when no mailbox has work.</summary>
    public Task WaitForIdleAsync()
    {
        ThrowIfFailed();
        lock (_lock)
        {
            return _pending == 0
                ? Task.CompletedTask
                : (_idle ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>
    /// Describes the busiest mailboxes, to help diagnose why the cluster isn't going idle. Unfinished items suggest a blocked mailbox, and
    /// many finished items suggest a busy loop.
    /// </summary>
    public string DescribeWork()
    {
        lock (_lock)
        {
            return string.Join(
                ", ",
                _work
                    .OrderByDescending(static work => work.Value.Unfinished)
                    .ThenByDescending(static work => work.Value.Finished)
                    .Take(MaxDescribed)
                    .Select(static work => $"{work.Key} ({work.Value.Unfinished} unfinished, {work.Value.Finished} finished)")
            );
        }
    }

    private void OnUnhandled(object? sender, MailboxExceptionEventArgs e) => Interlocked.CompareExchange(ref _failure, e, null);

    private void AddReplicated(string mailbox)
    {
        lock (_lock)
        {
            _pending++;
            (int unfinished, int finished) = _work.GetValueOrDefault(mailbox);
            _work[mailbox] = (unfinished + 1, finished);
        }
    }

    private void RemoveWork(string mailbox)
    {
        lock (_lock)
        {
            (int unfinished, int finished) = _work[mailbox];
            _work[mailbox] = (unfinished - 1, finished + 1);
            if (--_pending == 0)
            {
                _work.Clear();
                _idle?.SetResult();
                _idle = null;
            }
        }
    }

    private sealed class Counted(TestClusterMailboxes all, Mailbox inner) : WrappingMailbox(inner)
    {
        public override void Post(SendOrPostCallback d, object? state)
        {
            all.AddReplicated(Name);
            base.Post(d, state);
        }

        protected override void EndWork() => all.RemoveWork(Name);
    }
}

/// <summary>Wraps another mailbox with hooks that run before and after each work item.</summary>
internal abstract class WrappingMailbox(Mailbox inner) : Mailbox
{
    public override string Name => inner.Name;

    public override TimeProvider Time => inner.Time;

    public override void Post(SendOrPostCallback d, object? state) => inner.Post(_ => Run(d, state), null);

    /// <summary>Returns false if the work item must not run.</summary>
    protected virtual bool TryStartWork() => true;

    protected abstract void EndWork();

    private void Run(SendOrPostCallback d, object? state)
    {
        if (!TryStartWork())
        {
            return;
        }

        // Continuations must also pass through this mailbox.
        SynchronizationContext? outer = Current;
        SetSynchronizationContext(this);
        try
        {
            d(state);
        }
        finally
        {
            SetSynchronizationContext(outer);
            EndWork();
        }
    }
}

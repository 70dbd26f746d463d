// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Runs work items one at a time, in the order they were posted.</summary>
/// <remarks>
/// State confined to a mailbox needs no locking, and code resumes in the same mailbox after an <c>await</c>. Production code uses the
/// thread pool or dedicated threads; in a simulation, a single loop runs all mailboxes deterministically. Any thread can post work, but
/// other members must be used from within the mailbox. Never block in a mailbox. Do not use <c>Task.WhenAny</c> or <c>Task.WhenAll</c> with
/// completion sources that run continuations asynchronously, because execution would leave the mailbox and become nondeterministic.
/// </remarks>
public abstract class Mailbox : SynchronizationContext
{
    /// <summary>Gets the name used in logs and traces.</summary>
    public abstract string Name { get; }

    /// <summary>Gets the clock used for timestamps and timers in this mailbox.</summary>
    public abstract TimeProvider Time { get; }

    /// <summary>Gets whether work runs directly on the thread pool. Default: false.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual bool UsesThreadPool => false;

    /// <summary>Gets or sets whether calling an <c>async void</c> method or lambda here throws before it runs. Default: false.</summary>
    /// <remarks>Set it before running synchronous callbacks from other code: nothing could catch their exceptions after an await.</remarks>
    public bool RejectsAsyncVoid { get; set; }

    /// <summary>Called by the runtime when an <c>async void</c> method starts.</summary>
    /// <exception cref="InvalidOperationException"><see cref="RejectsAsyncVoid"/> is set.</exception>
    public sealed override void OperationStarted()
    {
        if (RejectsAsyncVoid)
        {
            throw new InvalidOperationException(
                "This callback must be synchronous, but an async lambda or async void method was used. Do the asynchronous work outside it."
            );
        }
    }

    /// <inheritdoc/>
    public abstract override void Post(SendOrPostCallback d, object? state);

    /// <summary>Not supported, because a blocking call into a mailbox can cause a deadlock.</summary>
    /// <param name="d">Not used.</param>
    /// <param name="state">Not used.</param>
    /// <exception cref="InvalidOperationException">Always thrown.</exception>
    public sealed override void Send(SendOrPostCallback d, object? state) =>
        throw new InvalidOperationException($"Mailbox '{Name}' does not support blocking calls. Use Post or InvokeAsync.");

    /// <inheritdoc/>
    public sealed override SynchronizationContext CreateCopy() => this;

    /// <summary>Posts work to this mailbox.</summary>
    /// <param name="work">
    /// The work to run. An exception raises <see cref="ThreadPoolMailboxFactory.UnhandledException"/> or, in a simulation, aborts the run.
    /// </param>
    public void Post(Action work) => Post(static state => ((Action)state!)(), work);

    /// <summary>Posts asynchronous work without waiting for it. The work resumes in this mailbox after each await.</summary>
    /// <param name="work">The work to run. Exceptions are handled as they are for synchronous work.</param>
    public void Post(Func<Task> work) => Post(() => Observe(work()));

    /// <summary>
    /// Observes a fire-and-forget task. If it faults or is canceled, the exception is rethrown in this mailbox. Thread-safe.
    /// </summary>
    public void Observe(Task task)
    {
        ArgumentNullException.ThrowIfNull(task);
        if (task.IsCompletedSuccessfully)
        {
            return;
        }

#pragma warning disable RS0030 // The continuation runs on the completing thread, so simulations stay deterministic.
        _ = task.ContinueWith(
            static (failed, mailbox) => ((Mailbox)mailbox!).Post(static state => ((Task)state!).GetAwaiter().GetResult(), failed),
            this,
            CancellationToken.None,
            TaskContinuationOptions.NotOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );
#pragma warning restore RS0030
    }

    /// <summary>Runs work in this mailbox and returns its result.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <returns>A task that completes with the work's result or exception.</returns>
    public Task<T> InvokeAsync<T>(Func<T> work)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(() =>
        {
            try
            {
                done.SetResult(work());
            }
            catch (Exception e)
            {
                done.SetException(e);
            }
        });
        return done.Task;
    }

    /// <summary>Runs asynchronous work in this mailbox, including the continuation after each await.</summary>
    /// <returns>A task that completes when the work finishes and propagates any exception.</returns>
    public Task RunAsync(Func<Task> work) =>
        RunAsync(async () =>
        {
            await work();
            return true;
        });

    /// <summary>Runs asynchronous work in this mailbox, including the continuation after each await, and returns its result.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <returns>A task that completes with the work's result or exception.</returns>
    public Task<T> RunAsync<T>(Func<Task<T>> work)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(async () =>
        {
            try
            {
                done.SetResult(await work());
            }
            catch (OperationCanceledException e)
            {
                done.SetCanceled(e.CancellationToken);
            }
            catch (Exception e)
            {
                done.SetException(e);
            }
        });
        return done.Task;
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Runs the posted work one item at a time, in the order of posting.</summary>
/// <remarks>
/// Code in a mailbox needs no locks for the state of the mailbox. After an <c>await</c>, it continues in the same mailbox. Real programs
/// use <see cref="ThreadPoolMailbox"/>. In a simulation, one loop runs all mailboxes in a deterministic order. All threads can post work.
/// Use all other members only in the mailbox. Do not block in a mailbox. Do not use <c>Task.WhenAny</c> or <c>Task.WhenAll</c> with
/// completion sources that run continuations asynchronously. Otherwise the code leaves the mailbox and is no longer deterministic.
/// </remarks>
public abstract class Mailbox : SynchronizationContext
{
    /// <summary>Gets the name for logs and traces.</summary>
    public abstract string Name { get; }

    /// <summary>Gets the clock for all times and timers in this mailbox.</summary>
    public abstract TimeProvider Time { get; }

    /// <summary>Gets or sets whether calling an <c>async void</c> method or lambda here throws before it runs. Default: false.</summary>
    /// <remarks>Set it before running synchronous callbacks from other code: nothing could catch their exceptions after an await.</remarks>
    [Experimental("SWARM001")]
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
    /// <exception cref="InvalidOperationException">Always.</exception>
    public sealed override void Send(SendOrPostCallback d, object? state) =>
        throw new InvalidOperationException($"Mailbox '{Name}' does not support blocking calls. Use Post or InvokeAsync.");

    /// <inheritdoc/>
    public sealed override SynchronizationContext CreateCopy() => this;

    /// <summary>Posts work to this mailbox.</summary>
    /// <param name="work">The work. If it throws, see <see cref="ThreadPoolMailboxFactory.UnhandledException"/>. A simulation ends.</param>
    public void Post(Action work) => Post(static state => ((Action)state!)(), work);

    /// <summary>Posts asynchronous work to this mailbox, and does not wait for it. After each await, the work continues in the mailbox.</summary>
    /// <param name="work">The work. Its exceptions are handled like those of synchronous work.</param>
    public void Post(Func<Task> work) => Post(() => Observe(work()));

    /// <summary>Observes a task for which nobody waits. If it fails or is cancelled, its exception is thrown in this mailbox. Thread-safe.</summary>
    public void Observe(Task task)
    {
        ArgumentNullException.ThrowIfNull(task);
        if (task.IsCompletedSuccessfully)
        {
            return;
        }

#pragma warning disable RS0030 // The continuation runs on the thread that ends the task, so a simulation stays deterministic.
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
    /// <returns>The result, or the exception that the work threw.</returns>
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

    /// <summary>Runs asynchronous work in this mailbox. After each await, the work continues in the mailbox.</summary>
    /// <returns>A task that completes with the work, or with the exception that the work threw.</returns>
    public Task RunAsync(Func<Task> work) =>
        RunAsync(async () =>
        {
            await work();
            return true;
        });

    /// <summary>
    /// Runs asynchronous work in this mailbox and returns its result. After each await, the work continues in the mailbox.
    /// </summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <returns>The result, or the exception that the work threw.</returns>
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

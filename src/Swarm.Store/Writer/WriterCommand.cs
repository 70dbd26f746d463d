// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Store.Writer;

/// <summary>A command submitted to the writer. Only its first completion takes effect.</summary>
internal abstract class WriterCommand(string name)
{
    public string Name { get; } = name;

    /// <summary>The content of a non-store entry. Commands with a payload don't run against Head.</summary>
    public object? Payload { get; init; }

    /// <summary>Whether the caller canceled the command before it ran.</summary>
    public bool IsCanceled { get; set; }

    /// <summary>Runs the command on Head. May be called twice.</summary>
    public abstract void Execute(IStoreTransaction transaction);

    /// <summary>Completes the command once all entries it depends on have committed.</summary>
    public abstract void Complete(IStoreReader committed);

    /// <summary>Fails the command because it was rejected or its outcome is unknown.</summary>
    public abstract void Fail(Exception error);
}

/// <summary>A command with a result.</summary>
/// <param name="name">A short name for logs.</param>
/// <param name="execute">The transaction to run against Head, or null for a non-store entry.</param>
/// <param name="createResult">The result factory to use when there is no <paramref name="execute"/> to return one.</param>
internal sealed class WriterCommand<T>(
    string name,
    Func<IStoreTransaction, Func<IStoreReader, T>>? execute,
    Func<IStoreReader, T>? createResult = null
) : WriterCommand(name)
{
    private readonly TaskCompletionSource<T> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Func<IStoreReader, T>? _createResult = createResult;

    public Task<T> Result => _result.Task;

    public CancellationTokenRegistration Registration { get; set; }

    public override void Execute(IStoreTransaction transaction) => _createResult = execute!(transaction);

    public override void Complete(IStoreReader committed)
    {
        Registration.Dispose();
        try
        {
            _result.TrySetResult(_createResult!(committed));
        }
        catch (Exception e)
        {
            // The write succeeded, but the caller's result factory threw. Propagate the exception to the caller.
            _result.TrySetException(e);
        }
    }

    public override void Fail(Exception error)
    {
        Registration.Dispose();
        _result.TrySetException(error);
    }

    public void Cancel(CancellationToken token)
    {
        IsCanceled = true;
        _result.TrySetCanceled(token);
    }
}

/// <summary>A command reply that is held until every entry it may depend on has committed.</summary>
/// <param name="Rejection">The reason the command was rejected, or null if it succeeded.</param>
/// <param name="HasWrites">Whether the command wrote anything to the entry.</param>
internal readonly record struct PendingReply(WriterCommand Command, Exception? Rejection, bool HasWrites)
{
    /// <param name="failure">The controller failure that ended the last term, if any.</param>
    public static SwarmException NotLeader(ControllerFailedException? failure) =>
        failure is null
            ? new(SwarmErrorCode.NotLeader, "this manager is not the leader, so nothing was changed; try again")
            : new(SwarmErrorCode.NotLeader, $"nothing was changed, because {failure.Message}", failure.InnerException);

    public static SwarmException NotStarted() =>
        new(SwarmErrorCode.NotLeader, "the store writer has not been started, so nothing was changed");

    public static SwarmException Stopped() => new(SwarmErrorCode.NotLeader, "the store writer has been disposed, so nothing was changed");

    /// <summary>Creates the reply after the entry has committed.</summary>
    public WriterOutput OnCommitted(StoreView committed) =>
        Rejection is null ? new WriterOutput.Reply(Command, committed, null) : new WriterOutput.Reply(Command, null, Rejection);

    /// <summary>Creates the reply to send when leadership is lost before the entry commits.</summary>
    /// <param name="proposed">Whether the entry was proposed.</param>
    /// <param name="failure">The controller failure that ended the term, if any.</param>
    public WriterOutput OnLeadershipLost(bool proposed, ControllerFailedException? failure = null) =>
        new WriterOutput.Reply(
            Command,
            null,
            proposed && HasWrites
                ? new SwarmException(
                    SwarmErrorCode.OutcomeUnknown,
                    "leadership was lost while the change was in flight; check whether the change was applied before retrying",
                    failure?.InnerException
                )
                : NotLeader(failure)
        );
}

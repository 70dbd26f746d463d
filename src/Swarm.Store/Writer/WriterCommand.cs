// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Store.Writer;

/// <summary>A command for the writer, and its result. After the first result, later results are ignored.</summary>
internal abstract class WriterCommand(string name)
{
    public string Name { get; } = name;

    /// <summary>The content of an entry that does not belong to the store. Such a command does not run on Head.</summary>
    public object? Payload { get; init; }

    /// <summary>Whether the caller cancelled the command before it ran.</summary>
    public bool IsCancelled { get; set; }

    /// <summary>Runs the command on Head. May be called twice.</summary>
    public abstract void Execute(IStoreTransaction transaction);

    /// <summary>Completes the command. All entries that it depends on are committed.</summary>
    public abstract void Complete(IStoreReader committed);

    /// <summary>Fails the command: it was rejected, or its outcome is unknown.</summary>
    public abstract void Fail(Exception error);
}

/// <summary>A command with a result.</summary>
/// <param name="name">A short name for logs.</param>
/// <param name="execute">Runs on Head. Null for an entry that does not belong to the store.</param>
/// <param name="createResult">Creates the result. The return value of <paramref name="execute"/> replaces it.</param>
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
            // The write succeeded. An exception of the caller's own function belongs to the caller.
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
        IsCancelled = true;
        _result.TrySetCanceled(token);
    }
}

/// <summary>The reply to a command. It waits until the last entry that it can depend on is committed.</summary>
/// <param name="Rejection">The reason why the command was rejected on Head. Null if the command succeeded.</param>
/// <param name="HasWrites">Whether the entry contains writes of the command.</param>
internal readonly record struct PendingReply(WriterCommand Command, Exception? Rejection, bool HasWrites)
{
    public static SwarmException NotLeader() =>
        new(SwarmErrorCode.NotLeader, "this manager is not the leader and has changed nothing; try again");

    /// <summary>Creates the reply after the entry has committed.</summary>
    public WriterOutput OnCommitted(StoreView committed) =>
        Rejection is null ? new WriterOutput.Reply(Command, committed, null) : new WriterOutput.Reply(Command, null, Rejection);

    /// <summary>Creates the reply if the leadership term ended before the entry committed.</summary>
    /// <param name="proposed">Whether the entry was proposed.</param>
    public WriterOutput OnLeadershipLost(bool proposed) =>
        new WriterOutput.Reply(
            Command,
            null,
            proposed && HasWrites
                ? new SwarmException(
                    SwarmErrorCode.OutcomeUnknown,
                    "leadership ended while the change was in flight; check whether the change was applied before you try again"
                )
                : NotLeader()
        );
}

// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Raft.Hosting;

/// <summary>Commands and reads, with their retries and deadlines.</summary>
public partial class RaftGroup
{
    // The transport's message limit, less room for headers.
    private const int MaxCommandBytes = (64 * 1024 * 1024) - 2048;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);
    private readonly ProposerSession _session = new(NextRandom());
    private volatile CallDeadline? _deadline;

    /// <summary>
    /// Applies a command to the state machine of every member. Leader changes and broken connections are retried for up to
    /// <see cref="RaftGroupOptions.RequestTimeout"/>, and never cause the command to be applied twice. On return, a majority has stored the
    /// command, and this member has applied it unless it is cut off from the leader or could not catch up within the timeout.
    /// </summary>
    /// <param name="command">The input for the state machine: 1 byte to nearly 64 MiB. Do not modify it during the call.</param>
    /// <param name="cancellationToken">Cancels the call. The command may still be applied.</param>
    /// <returns>The state machine's result, or an empty array if it was null.</returns>
    /// <exception cref="RaftException">
    /// The call failed. With <see cref="RaftErrorCode.OutcomeUnknown"/> or <see cref="RaftErrorCode.Stopped"/>, the command may have been
    /// applied or may be applied later. To retry those safely, use the overload that takes a command id.
    /// </exception>
    /// <exception cref="ArgumentException">The command is empty or too large, or the state machine takes typed commands.</exception>
    public virtual Task<byte[]> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        ProposeOnceAsync(command, null, isTyped: false, cancellationToken);

    /// <summary>
    /// Applies a command unless its id has already been applied, in which case the original result is returned. The call is safe to retry
    /// after any error, on any member, and after a restart.
    /// </summary>
    /// <remarks>The group remembers the last 100,000 ids, or fewer if their results exceed 64 MiB. An older id counts as new.</remarks>
    /// <param name="command">The input for the state machine: 1 byte to nearly 64 MiB. A retry must pass the same bytes.</param>
    /// <param name="commandId">An idempotency key, such as a payment id. Case-sensitive, and unique within the group.</param>
    /// <param name="cancellationToken">Cancels the call. The command may still be applied.</param>
    /// <returns>The state machine's result, or an empty array if it was null.</returns>
    /// <exception cref="RaftException">The call failed or timed out. Retry it with the same id.</exception>
    /// <exception cref="ArgumentException">
    /// The command is empty or too large, the state machine takes typed commands, or the id is empty or belongs to another command.
    /// </exception>
    public virtual async Task<byte[]> ProposeAsync(
        ReadOnlyMemory<byte> command,
        string commandId,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(commandId);
        return await ProposeOnceAsync(command, commandId, isTyped: false, cancellationToken);
    }

    /// <summary>Waits until this member has applied every command that was acknowledged, on any member, before this call.</summary>
    /// <exception cref="RaftException"><see cref="RaftGroupOptions.RequestTimeout"/> elapsed, or the member has stopped.</exception>
    public virtual async Task ReadBarrierAsync(CancellationToken cancellationToken = default)
    {
        using GroupCall call = BeginCall(cancellationToken);
        await CatchUpAsync(call);
    }

    /// <summary>
    /// Performs a linearizable read: it sees every command that was acknowledged, on any member, before this call. No command is applied
    /// during the read. Example: <c>await group.ReadAsync((Counter counter) => counter.Value)</c>.
    /// </summary>
    /// <typeparam name="TState">The type of the state machine.</typeparam>
    /// <typeparam name="TResult">The type of the result.</typeparam>
    /// <param name="read">Reads the state. It must return quickly, and must not change the state.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The result of <paramref name="read"/>.</returns>
    /// <exception cref="RaftException"><see cref="RaftGroupOptions.RequestTimeout"/> elapsed, or the member has stopped.</exception>
    /// <exception cref="ArgumentException">The state machine has a different type.</exception>
    public virtual async Task<TResult> ReadAsync<TState, TResult>(Func<TState, TResult> read, CancellationToken cancellationToken = default)
        where TState : IRaftStateMachine
    {
        ArgumentNullException.ThrowIfNull(read);
        if (StateMachine is not TState state)
        {
            throw new ArgumentException(
                $"The state machine of the group '{Name}' is a {StateMachine.GetType()}, not a {typeof(TState)}.",
                nameof(read)
            );
        }

        using GroupCall call = BeginCall(cancellationToken);
        await CatchUpAsync(call);
        return Machine.Read(read, state, call.Remaining);
    }

    private GroupCall BeginCall(CancellationToken caller)
    {
        caller.ThrowIfCancellationRequested();
        CallDeadline? deadline = _deadline;
        if (deadline is not { IsFresh: true })
        {
            deadline = new CallDeadline(Options.RequestTimeout, Time);
            _deadline = deadline;
        }

        return new GroupCall(deadline, caller);
    }

    private protected async Task<byte[]> ProposeOnceAsync(
        ReadOnlyMemory<byte> command,
        string? commandId,
        bool isTyped,
        CancellationToken stop
    )
    {
        using GroupCall call = BeginCall(stop);
        if (command.IsEmpty || command.Length > MaxCommandBytes)
        {
            throw new ArgumentException($"A command must be 1 to {MaxCommandBytes} bytes long, not {command.Length}.", nameof(command));
        }

        if (!isTyped && StateMachine is ITypedStateMachine)
        {
            throw new ArgumentException(
                $"{StateMachine.GetType()} accepts typed commands, not raw bytes. Use RaftGroup<TCommand, TResult>.",
                nameof(command)
            );
        }

        CommandId? id = null;
        if (commandId is not null)
        {
            ReadOnlyMemory<byte> content = isTyped ? TypedCommands.Normalize(command) : command;
            id = CommandId.Create(commandId, content.Span);
        }

        RaftNode node = await GetNodeAsync(call);
        ulong index = node.AppliedIndex;
        SessionCommand numbered = _session.Begin(command, id, index);
        byte[] outcome;
        try
        {
            // If every attempt was answered, an expired command has certainly not been applied, and can start over from a later index.
            do
            {
                (index, outcome) = await SendAsync(node, GroupRequestKind.Propose, (numbered with { After = index }).Encode(), call);
            } while ((CommandStatus)outcome[0] == CommandStatus.Expired && call.Unanswered is null);
        }
        finally
        {
            _session.Complete(numbered.Number);
        }

        await WaitForStateAsync(index, call);
        return (CommandStatus)outcome[0] switch
        {
            CommandStatus.Applied => outcome[1..],
            CommandStatus.IdConflict => throw new ArgumentException(
                $"A command with ID '{commandId}' was already applied, but its content differs from this one. "
                    + "This command was not applied. If this is the same operation, do not retry it under a new ID, "
                    + "which would apply it twice. Use a new ID only for a different operation.",
                nameof(commandId)
            ),
            CommandStatus.InvalidResult => throw new InvalidOperationException(
                $"The command was applied, but {StateMachine.GetType()}.Apply returned a {Encoding.UTF8.GetString(outcome.AsSpan(1))}. "
                    + "In a RaftGroup, it must return a byte array or null."
            ),
            _ => throw CreateOutcomeUnknown("The command's session expired before a retry got through.", call),
        };
    }

    private async Task CatchUpAsync(GroupCall call)
    {
        RaftNode node = await GetNodeAsync(call);
        while (true)
        {
            try
            {
                await node.ReadBarrierAsync().InContext().WaitAsync(call.Token);
                return;
            }
            catch (RaftException e)
            {
                await BackOffOrThrowAsync(e, call, TimeSpan.Zero);
            }
            catch (OperationCanceledException)
            {
                call.Caller.ThrowIfCancellationRequested();
                ulong leader = node.Leader;
                string behind = $"A read of the Raft group '{Name}' timed out. This member is lagging or cannot reach the leader.";
                throw leader == 0 ? CreateNoLeader() : new RaftException(behind, RaftErrorCode.Busy, leader);
            }
        }
    }

    /// <summary>Executes an idempotent request on the leader.</summary>
    private async Task ExecuteAsync(GroupRequestKind kind, ReadOnlyMemory<byte> data, CancellationToken stop)
    {
        using GroupCall call = BeginCall(stop);
        await ExecuteAsync(kind, data, call);
    }

    /// <summary>Executes an idempotent request on the leader, as one step of a call.</summary>
    private async Task ExecuteAsync(GroupRequestKind kind, ReadOnlyMemory<byte> data, GroupCall call, bool waitForState = true)
    {
        (ulong index, _) = await SendAsync(await GetNodeAsync(call), kind, data, call);
        call.Unanswered = null;
        await WaitForStateAsync(waitForState ? index : 0, call);
    }

    /// <summary>Sends a request to whichever member leads, until it is answered or the call runs out of time.</summary>
    private async Task<(ulong Index, byte[] Result)> SendAsync(
        RaftNode node,
        GroupRequestKind kind,
        ReadOnlyMemory<byte> data,
        GroupCall call
    )
    {
        while (true)
        {
            TimeSpan before = call.Remaining;
            ulong leader = node.Leader;
            RaftException error;
            try
            {
                if (leader != 0)
                {
                    return leader == node.Id
                        ? await ExecuteHereAsync(node, kind, data, call.Token)
                        : await ForwardAsync(node, kind, data, call);
                }

                bool isStopped = Failure is not null || Volatile.Read(ref _stopped) != 0;
                if (kind == GroupRequestKind.Propose && IsCutOff && !isStopped && !Machine.Addresses.IsRemoved(node.Id))
                {
                    // A peer may still reach the leader.
                    return await ForwardAsync(node, kind, data, call);
                }

                error = new RaftException(isStopped ? RaftErrorCode.Stopped : RaftErrorCode.NotLeader);
            }
            catch (RaftException e)
            {
                error = e;
            }

            // A clear rejection is more useful than the unknown outcome of a last attempt that the deadline cuts short.
            TimeSpan needed = error.Code == RaftErrorCode.ChangeNotAllowed ? 2 * (before - call.Remaining) : TimeSpan.Zero;
            await BackOffOrThrowAsync(error, call, needed);
        }
    }

    /// <summary>Pauses before the next attempt, or throws the call's final error if that attempt would be pointless.</summary>
    private async Task BackOffOrThrowAsync(RaftException error, GroupCall call, TimeSpan needed)
    {
        call.Caller.ThrowIfCancellationRequested();
        if (error.Code is RaftErrorCode.Stopped or RaftErrorCode.OutcomeUnknown && Failure is { } failure)
        {
            throw new RaftException(DescribeFailure(failure), error.Code, 0, failure);
        }

        if (error.Code is RaftErrorCode.Stopped or RaftErrorCode.InvalidChange)
        {
            throw error;
        }

        if (error.Code == RaftErrorCode.OutcomeUnknown)
        {
            call.Unanswered ??= error;
        }

        if (call.Remaining > needed + (2 * RetryDelay))
        {
            await Task.Delay(RetryDelay, Time, call.Caller);
            if (!call.Token.IsCancellationRequested)
            {
                return;
            }
        }

        RaftException last = error.Code == RaftErrorCode.NotLeader && error.Leader == 0 ? CreateNoLeader() : error;
        throw call.Unanswered is null ? last : CreateOutcomeUnknown(last.Message, call);
    }

    private RaftException CreateNoLeader() =>
        new(_lostQuorum ?? GroupErrors.DescribeNoLeader(Name, Members.Keys, _transport!.GetUnreachableMembers()), RaftErrorCode.NotLeader);

    private RaftException CreateOutcomeUnknown(string reason, GroupCall call) =>
        new(
            $"A request to the Raft group '{Name}' was not confirmed, but may still take effect. "
                + $"A command is only safe to retry if it was proposed with a command id. Last error: {reason}",
            RaftErrorCode.OutcomeUnknown,
            Leader,
            call.Unanswered
        );

    private async Task WaitForStateAsync(ulong index, GroupCall call)
    {
        // The request succeeded, so its result is returned even if this member is lagging or receives no entries at all.
        Task? applied = null;
        while (Machine.AppliedIndex < index && !IsCutOff)
        {
            try
            {
                applied ??= Machine.WaitForAsync(index).InContext();
                await applied.WaitAsync(_node!.ElectionTimeout, Time, call.Token);
                return;
            }
            catch (TimeoutException)
            {
                // Check whether this member has been cut off in the meantime.
            }
            catch (OperationCanceledException)
            {
                call.Caller.ThrowIfCancellationRequested();
                return;
            }
        }
    }

    private async ValueTask<RaftNode> GetNodeAsync(GroupCall call)
    {
        try
        {
            return await _started.Task.InContext().WaitAsync(call.Token);
        }
        catch (OperationCanceledException e)
        {
            call.Caller.ThrowIfCancellationRequested();
            if (_start is null)
            {
                throw new InvalidOperationException($"The Raft group '{Name}' has not started. Start the host first.", e);
            }

            string problem = _lostQuorum ?? $"The Raft group '{Name}' cannot be used yet. {DescribeStart()}";
            throw new RaftException(problem, RaftErrorCode.NotLeader);
        }
    }

    private async Task<(ulong Index, byte[] Result)> ExecuteHereAsync(
        RaftNode node,
        GroupRequestKind kind,
        ReadOnlyMemory<byte> data,
        CancellationToken stop
    )
    {
        try
        {
            Task<object?> applied = kind switch
            {
                GroupRequestKind.ChangeMember => ChangeMemberOnceAsync(node, ConfChange.Decode(data.Span), stop),
                GroupRequestKind.ReplaceMember => ReplaceMemberAsync(node, ReplaceRequest.Decode(data.Span), stop),
                _ => node.ProposeAsync(data, CancellationToken.None),
            };
            var entry = (AppliedEntry)(await applied.InContext().WaitAsync(stop))!;
            return (entry.Index, entry.Result ?? []);
        }
        catch (OperationCanceledException e)
        {
            throw new RaftException($"The request timed out on member {node.Id}.", RaftErrorCode.OutcomeUnknown, node.Leader, e);
        }
    }

    /// <summary>Skips a resent change that is already in effect. Adding a learner again would demote it if it has become a voter.</summary>
    private async Task<object?> ChangeMemberOnceAsync(RaftNode node, ConfChange change, CancellationToken stop)
    {
        // A new leader may not have applied the first copy yet.
        await node.ReadBarrierAsync(stop);
        bool isInEffect = change.Type switch
        {
            ConfChangeType.AddLearnerNode => Members.ContainsKey(change.NodeId),
            ConfChangeType.RemoveNode => Machine.Addresses.IsRemoved(change.NodeId),
            _ => false,
        };
        return isInEffect ? new AppliedEntry(Machine.AppliedIndex, null) : await ChangeMemberAsync(node, change, stop);
    }
}

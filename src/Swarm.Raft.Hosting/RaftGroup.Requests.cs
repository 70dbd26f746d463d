// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting;

/// <summary>Commands and reads. A member that is not the leader forwards commands to the leader.</summary>
public partial class RaftGroup
{
    private const int MaxOverhead = 1024;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// Executes a command on the state machines of all members. On return, a majority has stored the command, and the state of this member
    /// includes it. If this member is far behind, that takes up to <see cref="RaftGroupOptions.RequestTimeout"/>.
    /// </summary>
    /// <param name="command">The data for the state machine: 1 byte to nearly 64 MiB. Do not change it after this call.</param>
    /// <param name="cancellationToken">Ends the wait. The command can still be executed.</param>
    /// <returns>The result of the state machine for this command; empty if it was null.</returns>
    /// <exception cref="RaftException">The command was not executed, or the outcome is unknown: see <see cref="RaftException.Code"/>. With
    /// OutcomeUnknown, read the state before you try again.</exception>
    /// <exception cref="ArgumentException">The command is empty or too large.</exception>
    public virtual async Task<byte[]> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
    {
        int max = Options.CreateTransport(Name).MaxMessageBytes - MaxOverhead;
        if (command.IsEmpty || command.Length > max)
        {
            throw new ArgumentException($"a command must have 1 to {max} bytes, not {command.Length}.", nameof(command));
        }

        return await ExecuteAsync(GroupRequestKind.Propose, command, cancellationToken);
    }

    /// <summary>
    /// Waits until the state of this member includes all commands that were acknowledged on any member before this call.
    /// </summary>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>A task that ends when the state can be read.</returns>
    /// <exception cref="RaftException">There is no leader, or the member has stopped.</exception>
    public virtual Task ReadBarrierAsync(CancellationToken cancellationToken = default) =>
        RetryAsync(
            async node =>
            {
                await node.ReadBarrierAsync(cancellationToken);
                return true;
            },
            cancellationToken
        );

    /// <summary>
    /// Reads the state after all commands that were acknowledged on any member before this call. No command is applied during the read.
    /// Example: <c>await group.ReadAsync((Counter counter) => counter.Value)</c>.
    /// </summary>
    /// <typeparam name="TState">The type of the state machine.</typeparam>
    /// <typeparam name="TResult">The type of the result.</typeparam>
    /// <param name="read">Reads the state. It must return quickly, and must not change the state.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The result of <paramref name="read"/>.</returns>
    /// <exception cref="RaftException">There is no leader, or the member has stopped.</exception>
    /// <exception cref="ArgumentException">The state machine has another type.</exception>
    public virtual async Task<TResult> ReadAsync<TState, TResult>(Func<TState, TResult> read, CancellationToken cancellationToken = default)
        where TState : IRaftStateMachine
    {
        ArgumentNullException.ThrowIfNull(read);
        if (StateMachine is not TState state)
        {
            throw new ArgumentException(
                $"the state machine of the group '{Name}' is a {StateMachine.GetType()}, not a {typeof(TState)}.",
                nameof(read)
            );
        }

        await ReadBarrierAsync(cancellationToken);
        return Machine.Read(() => read(state));
    }

    /// <summary>Executes a request on the leader, and repeats it as long as it certainly had no effect.</summary>
    private Task<byte[]> ExecuteAsync(GroupRequestKind kind, ReadOnlyMemory<byte> data, CancellationToken stop, bool waitForState = true) =>
        RetryAsync(
            async node =>
            {
                ulong leader = node.Leader;
                if (leader == Id || leader == 0)
                {
                    return (await ExecuteHereAsync(node, kind, data, stop)).Result;
                }

                ReadOnlyMemory<byte> response = await _transport!.RequestAsync(leader, GroupRequest.Encode(kind, data), stop);
                (ulong index, byte[] result) = GroupRequest.Decode(response.Span);
                try
                {
                    await Machine.WaitForAsync(waitForState ? index : 0).WaitAsync(Options.RequestTimeout, stop);
                }
                catch (TimeoutException)
                {
                    // The command was executed, but this member is far behind.
                }

                return result;
            },
            stop
        );

    private async Task<T> RetryAsync<T>(Func<RaftNode, Task<T>> execute, CancellationToken stop)
    {
        using var limit = new CancellationTokenSource(Options.RequestTimeout);
        RaftNode node = await GetNodeAsync(stop);
        while (true)
        {
            try
            {
                return await execute(node);
            }
            catch (RaftException e) when (e.Code is RaftErrorCode.Stopped or RaftErrorCode.OutcomeUnknown && Failure is { } failure)
            {
                throw new RaftException(DescribeFailure(failure), e.Code, 0, failure);
            }
            catch (RaftException e) when (IsWithoutEffect(e.Code) && !limit.IsCancellationRequested)
            {
                // There may be a leader soon.
            }
            catch (RaftException e) when (e is { Code: RaftErrorCode.NotLeader, Leader: 0 })
            {
                throw new RaftException(
                    _lostQuorum ?? GroupErrors.DescribeNoLeader(Name, Members.Keys, _transport!.GetUnreachableMembers()),
                    e.Code,
                    0,
                    e
                );
            }
            catch (IOException) when (!limit.IsCancellationRequested)
            {
                // The leader did not receive the request. The group may elect another one.
            }
            catch (IOException e)
            {
                throw new RaftException(
                    $"The leader of the Raft group '{Name}' is member {node.Leader}, but this member cannot reach it: {e.Message}",
                    RaftErrorCode.NotLeader,
                    node.Leader,
                    e
                );
            }

            await Task.Delay(RetryDelay, stop);
        }
    }

    private async Task<RaftNode> GetNodeAsync(CancellationToken stop)
    {
        try
        {
            return await _started.Task.WaitAsync(Options.RequestTimeout, stop);
        }
        catch (TimeoutException e) when (_start is not null)
        {
            throw new RaftException(
                _lostQuorum ?? $"The Raft group '{Name}' cannot be used yet. {DescribeStart()}",
                RaftErrorCode.NotLeader,
                0,
                e
            );
        }
        catch (TimeoutException e)
        {
            throw new InvalidOperationException($"The Raft group '{Name}' has not started. Start the host first.", e);
        }
    }

    private static bool IsWithoutEffect(RaftErrorCode code) =>
        code is RaftErrorCode.NotLeader or RaftErrorCode.Busy or RaftErrorCode.ChangeNotAllowed;

    private async Task<(ulong Index, byte[] Result)> ExecuteHereAsync(
        RaftNode node,
        GroupRequestKind kind,
        ReadOnlyMemory<byte> data,
        CancellationToken stop
    )
    {
        object? applied = kind switch
        {
            GroupRequestKind.ChangeMember => await ChangeMemberAsync(node, ConfChange.Decode(data.Span), stop),
            GroupRequestKind.ReplaceMember => await ReplaceMemberAsync(node, ReplaceRequest.Decode(data.Span), stop),
            _ => await node.ProposeAsync(data, stop),
        };
        var entry = (AppliedEntry)applied!;
        return (
            entry.Index,
            entry.Result switch
            {
                null => [],
                byte[] bytes => bytes,
                var other => throw new InvalidOperationException(
                    $"The command was executed, but {StateMachine.GetType()}.Apply returned a {other.GetType()}. In a RaftGroup, it must return a byte array or null."
                ),
            }
        );
    }

    /// <summary>Responds to a request that another member forwarded.</summary>
    private async Task<ReadOnlyMemory<byte>> RespondAsync(ReadOnlyMemory<byte> request, CancellationToken stop)
    {
        if (request.IsEmpty || !Enum.IsDefined((GroupRequestKind)request.Span[0]))
        {
            return GroupRequest.EncodeError(
                "The leader does not know this request. Use the same version of Swarm.Raft.Hosting on all members."
            );
        }

        try
        {
            RaftNode node = await GetNodeAsync(stop);
            if (node.Leader != Id)
            {
                return GroupRequest.EncodeError(new RaftException(RaftErrorCode.NotLeader, node.Leader));
            }

            (ulong index, byte[] result) = await ExecuteHereAsync(node, (GroupRequestKind)request.Span[0], request[1..], stop);
            return GroupRequest.EncodeResult(index, result);
        }
        catch (RaftException e) when (e.Code is RaftErrorCode.Stopped or RaftErrorCode.OutcomeUnknown && Failure is { } failure)
        {
            return GroupRequest.EncodeError(new RaftException(DescribeFailure(failure), RaftErrorCode.OutcomeUnknown, 0));
        }
        catch (RaftException e)
        {
            // The caller's member still works, so it must not report that it has stopped.
            return GroupRequest.EncodeError(e.Code == RaftErrorCode.Stopped ? new RaftException(RaftErrorCode.OutcomeUnknown) : e);
        }
        catch (InvalidOperationException e)
        {
            return GroupRequest.EncodeError(e.Message);
        }
    }
}

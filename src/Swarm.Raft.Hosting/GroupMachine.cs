// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting;

/// <summary>
/// Adds the addresses of the members to the state machine of the program, and prevents that a read overlaps with a change. So the state
/// machine of the program needs no lock, and receives only what the program proposed.
/// </summary>
internal sealed class GroupMachine(IRaftStateMachine machine, Action membersChanged) : IRaftStateMachine
{
    private readonly Lock _gate = new();
    private readonly PriorityQueue<TaskCompletionSource, ulong> _waiting = new();
    private volatile RaftAddresses _addresses = RaftAddresses.Empty;
    private volatile Exception? _failure;
    private ulong _applied;

    internal RaftAddresses Addresses => _addresses;

    /// <summary>Gets what the state machine of the program has thrown. It is set before any call fails because of it.</summary>
    internal Exception? Failure => _failure;

    internal T Read<T>(Func<T> read)
    {
        lock (_gate)
        {
            return read();
        }
    }

    /// <summary>Waits until the state contains an entry.</summary>
    internal Task WaitForAsync(ulong index)
    {
        lock (_gate)
        {
            if (_applied >= index)
            {
                return Task.CompletedTask;
            }

            var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Enqueue(reached, index);
            return reached.Task;
        }
    }

    public object? Apply(in LogEntry entry)
    {
        lock (_gate)
        {
            // The log also contains membership changes, and an entry without data at the start of each term.
            object? result = entry.Type == EntryType.Normal && !entry.Data.IsEmpty ? ApplyCommand(entry) : null;
            SetApplied(entry.Index);
            return new AppliedEntry(entry.Index, result);
        }
    }

    public void MembersChanged(in LogEntry entry, ConfState members)
    {
        _addresses = _addresses.Apply(entry, members);
        lock (_gate)
        {
            machine.MembersChanged(entry, members);
        }

        membersChanged();
    }

    public void Snapshot(Action<IRaftSnapshotSource> captured)
    {
        RaftAddresses addresses = _addresses;
        lock (_gate)
        {
            machine.Snapshot(source => captured(new Source(addresses, source)));
        }
    }

    public void Restore(SnapshotMetadata snapshot, Stream content)
    {
        _addresses = RaftAddresses.Read(content);
        lock (_gate)
        {
            machine.Restore(snapshot, content);
            SetApplied(snapshot.Index);
        }

        membersChanged();
    }

    private object? ApplyCommand(in LogEntry entry)
    {
        try
        {
            return machine.Apply(entry);
        }
        catch (Exception e)
        {
            _failure = e;
            throw;
        }
    }

    private void SetApplied(ulong index)
    {
        _applied = index;
        while (_waiting.TryPeek(out TaskCompletionSource? reached, out ulong at) && at <= index)
        {
            _waiting.Dequeue();
            reached.TrySetResult();
        }
    }

    private sealed class Source(RaftAddresses addresses, IRaftSnapshotSource state) : IRaftSnapshotSource
    {
        public void WriteTo(Stream content, CancellationToken cancellationToken)
        {
            addresses.Write(content);
            state.WriteTo(content, cancellationToken);
        }

        public void Dispose() => state.Dispose();
    }
}

/// <summary>The index of an applied entry, and the result of the state machine.</summary>
internal sealed record AppliedEntry(ulong Index, object? Result);

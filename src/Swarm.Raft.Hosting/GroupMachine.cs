// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Raft.Hosting;

/// <summary>
/// Wraps the application's state machine with the member addresses and client sessions, and keeps reads from overlapping with changes. The
/// application therefore needs no locks, and sees only its own commands, each of them once.
/// </summary>
internal sealed class GroupMachine(IRaftStateMachine machine, Action membersChanged) : IRaftStateMachine
{
    private static readonly SessionLimits Limits = new();
    private static readonly byte[] EmptyResult = [(byte)CommandStatus.Applied];
    private readonly Lock _gate = new();

    // A separate lock, so that a slow state machine cannot hold a waiting call past its deadline.
    private readonly Lock _progress = new();
    private readonly PriorityQueue<TaskCompletionSource, ulong> _waiting = new();
    private volatile RaftAddresses _addresses = RaftAddresses.Empty;
    private volatile Exception? _failure;
    private SessionTable _sessions = new(Limits);
    private Func<LogEntry, byte[]>? _applyCommand;
    private ulong _applied;

    internal ulong AppliedIndex => Volatile.Read(ref _applied);

    internal RaftAddresses Addresses => _addresses;

    /// <summary>Gets the exception thrown by the application's state machine. It is set before any call fails because of it.</summary>
    internal Exception? Failure => _failure;

    /// <exception cref="RaftException">The state machine was busy for the whole timeout.</exception>
    internal TResult Read<TState, TResult>(Func<TState, TResult> read, TState state, TimeSpan timeout)
    {
        if (!_gate.TryEnter(timeout))
        {
            throw new RaftException("The read timed out behind a slow command, snapshot or read. Try again later.", RaftErrorCode.Busy);
        }

        try
        {
            // A command that threw may have left the state half changed.
            return _failure is { } failure
                ? throw new RaftException($"The state machine has failed: {failure.Message}", RaftErrorCode.Stopped, 0, failure)
                : read(state);
        }
        finally
        {
            _gate.Exit();
        }
    }

    /// <summary>Waits until the entry at the given index has been applied.</summary>
    internal Task WaitForAsync(ulong index)
    {
        if (AppliedIndex >= index)
        {
            return Task.CompletedTask;
        }

        lock (_progress)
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
            _applyCommand ??= ApplyCommand;

            // The log also contains membership changes and an empty entry at the start of each term.
            byte[]? result = entry.Type == EntryType.Normal && !entry.Data.IsEmpty ? _sessions.Apply(entry, _applyCommand) : null;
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
        Action<Stream> writeSessions = _sessions.Capture();
        lock (_gate)
        {
            machine.Snapshot(source => captured(new Source(addresses, writeSessions, source)));
        }
    }

    public void Restore(SnapshotMetadata snapshot, Stream content)
    {
        _addresses = RaftAddresses.Read(content);
        _sessions = SessionTable.Read(content, Limits);
        lock (_gate)
        {
            machine.Restore(snapshot, content);
            SetApplied(snapshot.Index);
        }

        membersChanged();
    }

    private byte[] ApplyCommand(LogEntry entry)
    {
        try
        {
            // The result is copied, because the application may reuse its buffer.
            return machine.Apply(entry) switch
            {
                null or byte[] { Length: 0 } => EmptyResult,
                byte[] result => [(byte)CommandStatus.Applied, .. result],
                { } other => [(byte)CommandStatus.InvalidResult, .. Encoding.UTF8.GetBytes(other.GetType().ToString())],
            };
        }
        catch (Exception e)
        {
            _failure = e;
            throw;
        }
    }

    private void SetApplied(ulong index)
    {
        lock (_progress)
        {
            Volatile.Write(ref _applied, index);
            while (_waiting.TryPeek(out TaskCompletionSource? reached, out ulong at) && at <= index)
            {
                _waiting.Dequeue();
                reached.TrySetResult();
            }
        }
    }

    private sealed class Source(RaftAddresses addresses, Action<Stream> writeSessions, IRaftSnapshotSource state) : IRaftSnapshotSource
    {
        public void WriteTo(Stream content, CancellationToken cancellationToken)
        {
            addresses.Write(content);
            writeSessions(content);
            state.WriteTo(content, cancellationToken);
        }

        public void Dispose() => state.Dispose();
    }
}

/// <summary>The index of an applied entry and, for a command, its outcome (see <see cref="CommandStatus"/>).</summary>
internal sealed record AppliedEntry(ulong Index, byte[]? Result);

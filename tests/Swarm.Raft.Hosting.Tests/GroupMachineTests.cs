// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting.Tests;

/// <summary>Tests which log entries reach the application's state machine.</summary>
public sealed class GroupMachineTests
{
    [Fact]
    public void Apply_EntriesOfRaftItself_AreNotCommands()
    {
        var counter = new EntryCounter();
        var machine = new GroupMachine(counter, static () => { });

        machine.Apply(new LogEntry(1, 1, new byte[] { 1 }, EntryType.ConfChange));
        machine.Apply(new LogEntry(1, 2, default));
        machine.Apply(new LogEntry(1, 3, new ProposerSession(1).Begin(new byte[] { 1 }, null, 0).Encode()));

        Assert.Equal(1, counter.Count);
        Assert.True(machine.WaitForAsync(3).IsCompleted);
    }

    /// <summary>Counts entries without inspecting them, as a naive application would.</summary>
    private sealed class EntryCounter : IRaftStateMachine
    {
        public int Count { get; private set; }

        public object? Apply(in LogEntry entry) => ++Count;

        public void MembersChanged(in LogEntry entry, ConfState members)
        {
            // The members are not part of the state.
        }

        public void Snapshot(Action<IRaftSnapshotSource> captured) => throw new NotSupportedException();

        public void Restore(SnapshotMetadata snapshot, Stream content) => throw new NotSupportedException();
    }
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting.Tests;

/// <summary>A replicated number. Each command adds to it and returns the sum.</summary>
internal sealed class Counter : RaftStateMachine, IRaftStateMachine
{
    /// <summary>Gets or sets a callback for the next membership change, which runs before the caller gets the result.</summary>
    public Action? OnNextChange { get; set; }

    public long Value { get; private set; }

    public int Restored { get; private set; }

    void IRaftStateMachine.MembersChanged(in LogEntry entry, ConfState members)
    {
        Action? next = OnNextChange;
        OnNextChange = null;
        next?.Invoke();
    }

    protected override byte[] Apply(ReadOnlySpan<byte> command) => BitConverter.GetBytes(Value += BitConverter.ToInt64(command));

    protected override void WriteSnapshot(Stream output) => output.Write(BitConverter.GetBytes(Value));

    protected override void ReadSnapshot(Stream input)
    {
        Value = new BinaryReader(input).ReadInt64();

        // The startup check restores the initial state, which does not count.
        Restored += Value == 0 ? 0 : 1;
    }
}

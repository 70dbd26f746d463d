// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;

namespace Swarm.Raft.Tests.Simulation;

/// <summary>
/// A state machine with a few registers. Each transaction sets a register; a compare-and-set then checks the old value and rolls back on a
/// mismatch. The machine keeps a hash of all entries, so two machines are equal only if they applied the same entries in the same order. It
/// also keeps a member address table that rejects duplicate addresses. As with SwarmKit managers, a rejected member still belongs to the
/// group.
/// </summary>
internal class RegisterMachine(RaftInvariants invariants, SimulatedMember member) : IRaftStateMachine, IRaftObserver
{
    internal const int Registers = 8;
    internal const int EntryBytes = 33;

    private readonly SortedDictionary<ulong, byte> _addresses = [];
    private long[] _values = new long[Registers];
    private ulong _hash;

    internal ConfState Members { get; private set; } = ConfState.Empty;

    internal ulong Applied { get; private set; }

    internal ReadOnlySpan<long> Values => _values;

    internal static byte[] Encode(long operation, RegisterInput input)
    {
        byte[] data = new byte[EntryBytes];
        BinaryPrimitives.WriteInt64LittleEndian(data, operation);
        data[8] = (byte)input.Action;
        BinaryPrimitives.WriteInt64LittleEndian(data.AsSpan(9), Key(input));
        BinaryPrimitives.WriteInt64LittleEndian(data.AsSpan(17), input.Value);
        BinaryPrimitives.WriteInt64LittleEndian(data.AsSpan(25), input.Expected);
        return data;
    }

    internal static int Key(RegisterInput input) => input.Key[0] - 'a';

    public object? Apply(in LogEntry entry)
    {
        object? answer = null;
        ulong hash = _hash;
        if (entry.Type == EntryType.Normal && entry.Data.Length == EntryBytes)
        {
            ReadOnlySpan<byte> data = entry.Data.Span;
            long read = BinaryPrimitives.ReadInt64LittleEndian(data[9..]);
            bool done = Transact(
                ref _values,
                (int)read,
                BinaryPrimitives.ReadInt64LittleEndian(data[17..]),
                data[8] == (byte)RegisterAction.CompareAndSet ? BinaryPrimitives.ReadInt64LittleEndian(data[25..]) : null
            );
            answer = done ? 1L : 0L;
            hash = Mix(hash, done ? 1UL : 0);
        }

        if (entry.Type == EntryType.ConfChange)
        {
            hash = Mix(hash, ChangeTable(ConfChange.Decode(entry.Data.Span)) ? 1UL : 0);
        }

        foreach (byte b in entry.Data.Span)
        {
            hash = (hash ^ b) * 1099511628211;
        }

        foreach ((ulong id, byte address) in _addresses)
        {
            hash = Mix(Mix(hash, id), address);
        }

        foreach (long value in _values)
        {
            hash = Mix(hash, (ulong)value);
        }

        _hash = Mix(Mix(hash, entry.Index), entry.Term);
        Applied = entry.Index;
        invariants.CheckApplied(member.Id, entry, _hash);
        return answer;
    }

    public void MembersChanged(in LogEntry entry, ConfState members)
    {
        Members = members;
        invariants.MembersChanged(member.Id, entry.Index, members);
    }

    public void Snapshot(Action<IRaftSnapshotSource> captured) => captured(new Source(Applied, _hash, [.. _values], [.. _addresses]));

    public void Restore(SnapshotMetadata snapshot, Stream content)
    {
        byte[] data = new byte[16 + (8 * Registers)];
        content.ReadExactly(data);
        _addresses.Clear();
        for (int left = content.ReadByte(); left > 0; left--)
        {
            byte[] member = new byte[9];
            content.ReadExactly(member);
            _addresses.Add(BinaryPrimitives.ReadUInt64LittleEndian(member), member[8]);
        }

        if (content.ReadByte() >= 0)
        {
            throw new InvalidDataException("the snapshot is too long.");
        }

        _hash = BinaryPrimitives.ReadUInt64LittleEndian(data.AsSpan(8));
        for (int i = 0; i < Registers; i++)
        {
            _values[i] = BinaryPrimitives.ReadInt64LittleEndian(data.AsSpan(16 + (8 * i)));
        }

        Members = snapshot.Configuration;
        invariants.CheckRestored(member.Id, snapshot, BinaryPrimitives.ReadUInt64LittleEndian(data), Applied, _hash);
        Applied = snapshot.Index;
    }

    public void StartedLeading(ulong term, ulong lastIndex) => member.Trace($"leads term {term} from entry {lastIndex} on");

    public void StoppedLeading(ulong term) => member.Trace($"no longer leads term {term}");

    public void LeaderChanged(ulong leader, ulong term) => member.Trace($"sees leader {leader} of term {term}");

    public void Failed(Exception reason) => member.Failed(reason);

    /// <summary>Sets a register, and rolls back if it did not have the expected value.</summary>
    protected virtual bool Transact(ref long[] values, int register, long value, long? demanded)
    {
        if (demanded is { } desired && values[register] != desired)
        {
            return false;
        }

        values[register] = value;
        return true;
    }

    private bool ChangeTable(ConfChange change)
    {
        if (change.Type == ConfChangeType.RemoveNode)
        {
            return _addresses.Remove(change.NodeId);
        }

        bool isTaken = change.Context.Length > 0 && _addresses.Any(a => a.Key != change.NodeId && a.Value == change.Context.Span[0]);
        if (change.Context.Length > 0 && !isTaken)
        {
            _addresses[change.NodeId] = change.Context.Span[0];
        }

        return !isTaken;
    }

    private static ulong Mix(ulong hash, ulong value)
    {
        ulong z = hash ^ (value + 0x9E3779B97F4A7C15 + (hash << 6) + (hash >> 2));
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        return z ^ (z >> 27);
    }

    private sealed class Source(ulong applied, ulong hash, long[] values, KeyValuePair<ulong, byte>[] addresses) : IRaftSnapshotSource
    {
        public void WriteTo(Stream content, CancellationToken cancellationToken)
        {
            byte[] data = new byte[16 + (8 * values.Length)];
            BinaryPrimitives.WriteUInt64LittleEndian(data, applied);
            BinaryPrimitives.WriteUInt64LittleEndian(data.AsSpan(8), hash);
            for (int i = 0; i < values.Length; i++)
            {
                BinaryPrimitives.WriteInt64LittleEndian(data.AsSpan(16 + (8 * i)), values[i]);
            }

            content.Write(data);
            content.WriteByte((byte)addresses.Length);
            foreach ((ulong id, byte address) in addresses)
            {
                byte[] member = new byte[9];
                BinaryPrimitives.WriteUInt64LittleEndian(member, id);
                member[8] = address;
                content.Write(member);
            }
        }

        public void Dispose() { }
    }
}

/// <summary>
/// Applies transactions the way a SwarmKit manager does: the actions run in order on a copy of the registers, and if one fails, the copy is
/// discarded and the log moves on. A SwarmKit manager only applies normal entries and single membership changes.
/// </summary>
internal sealed class SwarmKitRegisterMachine(RaftInvariants invariants, SimulatedMember member) : RegisterMachine(invariants, member)
{
    protected override bool Transact(ref long[] values, int register, long value, long? demanded)
    {
        long[] copy = [.. values];
        foreach (Func<long[], bool> action in Actions(register, value, demanded, values[register]))
        {
            if (!action(copy))
            {
                return false;
            }
        }

        values = copy;
        return true;
    }

    private static IEnumerable<Func<long[], bool>> Actions(int register, long value, long? demanded, long before)
    {
        yield return copy =>
        {
            copy[register] = value;
            return true;
        };
        if (demanded is { } desired)
        {
            yield return _ => before == desired;
        }
    }
}

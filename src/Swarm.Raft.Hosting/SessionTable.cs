// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Raft.Hosting;

/// <summary>
/// Applies each command at most once, however often it appears in the log (client sessions, Raft thesis section 6.3). Deterministic, and
/// part of the replicated state. Not thread-safe.
/// </summary>
/// <remarks>
/// Unlike in the thesis, sessions need no registration. The table tracks the last index that any evicted session used, and refuses an
/// unknown command that could have been applied by then. Only the limits cause evictions, so a long outage expires nothing.
/// </remarks>
internal sealed class SessionTable(SessionLimits limits)
{
    // The last byte is the format version.
    private const uint Magic = 0xC55E_5501;

    // Approximates the bookkeeping for one outcome, so that the byte limit also bounds the number of empty results.
    private const int OutcomeOverhead = 64;
    private static readonly byte[] Expired = [(byte)CommandStatus.Expired];
    private static readonly byte[] IdConflict = [(byte)CommandStatus.IdConflict];
    private readonly Dictionary<ulong, Session> _sessions = [];
    private readonly Dictionary<UInt128, IdRecord> _ids = [];
    private readonly Queue<IdRecord> _idsByAge = new();
    private ulong _evictedThrough;
    private long _sessionBytes;
    private long _idBytes;

    /// <summary>Returns the outcome of an entry, and calls <paramref name="apply"/> only if its command is new.</summary>
    internal byte[] Apply(in LogEntry entry, Func<LogEntry, byte[]> apply)
    {
        var command = SessionCommand.Decode(entry.Data);
        Session? session = _sessions.GetValueOrDefault(command.Session);
        if (session is not null && session.Outcomes.TryGetValue(command.Number, out byte[]? original))
        {
            return original;
        }

        if (command.Number < session?.LowestPending || command.After < _evictedThrough)
        {
            return Expired;
        }

        if (session is null)
        {
            session = new Session();
            _sessions.Add(command.Session, session);
        }

        byte[] outcome = ApplyOncePerId(command.Id, new LogEntry(entry.Term, entry.Index, command.Data), apply);
        session.LastIndex = entry.Index;
        Acknowledge(session, command.LowestPending);
        Remember(session, command.Number, outcome);
        while (_sessions.Count > limits.Sessions || _sessionBytes > limits.SessionBytes)
        {
            (ulong id, Session oldest) = _sessions.MinBy(static s => s.Value.LastIndex);
            Acknowledge(oldest, ulong.MaxValue);
            _sessions.Remove(id);
            _evictedThrough = oldest.LastIndex;
        }

        return outcome;
    }

    /// <summary>Captures the table without copying its results. The returned writer can run later, on any thread.</summary>
    internal Action<Stream> Capture()
    {
        ulong evictedThrough = _evictedThrough;
        IdRecord[] ids = _idsByAge.ToArray();
        var sessions = _sessions
            .Select(static s => (Id: s.Key, s.Value.LastIndex, s.Value.LowestPending, Outcomes: s.Value.Outcomes.ToArray()))
            .ToArray();
        return output =>
        {
            using var writer = new BinaryWriter(output, Encoding.UTF8, leaveOpen: true);
            writer.Write(Magic);
            writer.Write(evictedThrough);
            writer.Write(sessions.Length);
            foreach (var session in sessions.OrderBy(static s => s.Id))
            {
                writer.Write(session.Id);
                writer.Write(session.LastIndex);
                writer.Write(session.LowestPending);
                writer.Write(session.Outcomes.Length);
                foreach ((ulong number, byte[] outcome) in session.Outcomes.OrderBy(static o => o.Key))
                {
                    writer.Write(number);
                    WriteOutcome(writer, outcome);
                }
            }

            writer.Write(ids.Length);
            byte[] buffer = new byte[CommandId.Bytes];
            foreach (IdRecord known in ids)
            {
                known.Id.Write(buffer);
                writer.Write(buffer);
                WriteOutcome(writer, known.Outcome);
            }
        };
    }

    /// <exception cref="InvalidDataException">The snapshot has a different format.</exception>
    internal static SessionTable Read(Stream input, SessionLimits limits)
    {
        using var reader = new BinaryReader(input, Encoding.UTF8, leaveOpen: true);
        if (reader.ReadUInt32() != Magic)
        {
            throw new InvalidDataException("The snapshot was written by an incompatible version of Swarm.Raft.Hosting.");
        }

        var table = new SessionTable(limits) { _evictedThrough = reader.ReadUInt64() };
        for (int sessions = reader.ReadInt32(); sessions > 0; sessions--)
        {
            ulong id = reader.ReadUInt64();
            var session = new Session { LastIndex = reader.ReadUInt64(), LowestPending = reader.ReadUInt64() };
            table._sessions.Add(id, session);
            for (int outcomes = reader.ReadInt32(); outcomes > 0; outcomes--)
            {
                table.Remember(session, reader.ReadUInt64(), ReadOutcome(reader));
            }
        }

        for (int ids = reader.ReadInt32(); ids > 0; ids--)
        {
            table.Remember(new IdRecord(CommandId.Read(reader.ReadBytes(CommandId.Bytes)), ReadOutcome(reader)));
        }

        return table;
    }

    private byte[] ApplyOncePerId(CommandId? commandId, in LogEntry entry, Func<LogEntry, byte[]> apply)
    {
        if (commandId is not { } id)
        {
            return apply(entry);
        }

        if (_ids.TryGetValue(id.Key, out IdRecord? known))
        {
            return known.Id == id ? known.Outcome : IdConflict;
        }

        byte[] outcome = apply(entry);
        Remember(new IdRecord(id, outcome));
        while (_ids.Count > limits.Ids || _idBytes > limits.IdBytes)
        {
            IdRecord oldest = _idsByAge.Dequeue();
            _ids.Remove(oldest.Id.Key);
            _idBytes -= oldest.Outcome.Length;
        }

        return outcome;
    }

    private void Acknowledge(Session session, ulong lowestPending)
    {
        session.LowestPending = Math.Max(session.LowestPending, lowestPending);
        while (session.Numbers.Count > 0 && session.Numbers.Peek() < lowestPending)
        {
            session.Outcomes.Remove(session.Numbers.Dequeue(), out byte[]? outcome);
            _sessionBytes -= OutcomeOverhead + outcome!.Length;
        }
    }

    private void Remember(Session session, ulong number, byte[] outcome)
    {
        session.Outcomes.Add(number, outcome);
        session.Numbers.Enqueue(number, number);
        _sessionBytes += OutcomeOverhead + outcome.Length;
    }

    private void Remember(IdRecord known)
    {
        _ids.Add(known.Id.Key, known);
        _idsByAge.Enqueue(known);
        _idBytes += known.Outcome.Length;
    }

    private static void WriteOutcome(BinaryWriter writer, byte[] outcome)
    {
        writer.Write(outcome.Length);
        writer.Write(outcome);
    }

    private static byte[] ReadOutcome(BinaryReader reader)
    {
        byte[] outcome = new byte[reader.ReadInt32()];
        reader.BaseStream.ReadExactly(outcome);
        return outcome;
    }

    private sealed class Session
    {
        internal Dictionary<ulong, byte[]> Outcomes { get; } = [];

        internal PriorityQueue<ulong, ulong> Numbers { get; } = new();

        internal ulong LowestPending { get; set; }

        internal ulong LastIndex { get; set; }
    }

    private sealed record IdRecord(CommandId Id, byte[] Outcome);
}

/// <summary>
/// Bounds a <see cref="SessionTable"/>. Members with different limits would diverge, so the defaults are part of the log format and only
/// tests override them.
/// </summary>
internal sealed record SessionLimits(int Sessions = 1024, int SessionBytes = 64 << 20, int Ids = 100_000, int IdBytes = 64 << 20);

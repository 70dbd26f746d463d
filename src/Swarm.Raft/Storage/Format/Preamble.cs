// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Raft.Storage;

/// <summary>
/// The first record of a segment. It repeats the log's identity, hard state, snapshot mark and last position, so that earlier segments can
/// be deleted.
/// </summary>
internal readonly record struct Preamble(LogIdentity Identity, HardState HardState, SnapshotMark Mark, ulong LastIndex, ulong LastTerm)
{
    private const int FixedSize = 8 + HardStateSize + SnapshotMark.Size + 16 + 4;
    internal const int HardStateSize = 24;

    internal int Size => FixedSize + Encoding.UTF8.GetByteCount(Identity.Group);

    internal void Write(Span<byte> body)
    {
        var to = new SpanWriter(body);
        to.WriteUInt64(Identity.Member);
        Write(ref to, HardState);
        Mark.Write(ref to);
        to.WriteUInt64(LastIndex);
        to.WriteUInt64(LastTerm);
        byte[] cluster = Encoding.UTF8.GetBytes(Identity.Group);
        to.WriteUInt32((uint)cluster.Length);
        to.WriteBytes(cluster);
    }

    internal static Preamble Read(ArraySegment<byte> body, string file, long offset)
    {
        var from = new BodyReader(body, file, offset);
        ulong member = from.ReadUInt64();
        HardState hard = ReadHardState(ref from);
        SnapshotMark mark = SnapshotMark.Read(ref from);
        ulong index = from.ReadUInt64();
        ulong term = from.ReadUInt64();
        string cluster = Encoding.UTF8.GetString(from.ReadBytes(from.ReadUInt32()));
        from.EnsureConsumed();
        return new Preamble(new LogIdentity(cluster, member), hard, mark, index, term);
    }

    internal static void Write(ref SpanWriter to, HardState state)
    {
        to.WriteUInt64(state.Term);
        to.WriteUInt64(state.Vote);
        to.WriteUInt64(state.Commit);
    }

    internal static HardState ReadHardState(ref BodyReader from) => new(from.ReadUInt64(), from.ReadUInt64(), from.ReadUInt64());
}

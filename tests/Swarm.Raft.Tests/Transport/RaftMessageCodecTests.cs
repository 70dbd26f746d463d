// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using CsCheck;

namespace Swarm.Raft.Tests.Transport;

/// <summary>Tests the codec with random messages, and with data from a hostile sender.</summary>
public sealed class RaftMessageCodecTests
{
    private static readonly Gen<ReadOnlyMemory<byte>> Data = Gen.Byte.Array[0, 40].Select(static b => new ReadOnlyMemory<byte>(b));
    private static readonly Gen<ulong[]> Ids = Gen.ULong[1, ulong.MaxValue].Array[0, 5];
    private static readonly Gen<ulong> Number = Gen.OneOf(Gen.ULong, Gen.ULong[0, 3]);

    private static readonly Gen<SnapshotMetadata?> Snapshot = Gen.Select(Gen.Bool, Number, Number, Gen.Select(Ids, Ids, Ids, Ids), Gen.Bool)
        .Select(
            static (has, index, term, ids, auto) =>
                has ? new SnapshotMetadata(index, term, new ConfState(ids.Item1, ids.Item2, ids.Item3, ids.Item4, auto)) : null
        );

    private static readonly Gen<LogEntry> Entry = Gen.Select(Number, Number, Data, Gen.Enum<EntryType>())
        .Select(static (term, index, data, type) => new LogEntry(term, index, data, type));

    private static readonly Gen<RaftMessage> Message = Gen.Select(
            Gen.Select(Gen.Enum<MessageType>(), Number, Number, Number, Gen.Bool),
            Gen.Select(Number, Number, Number, Number),
            Gen.Select(Entry.Array[0, 5], Data, Snapshot)
        )
        .Select(
            static (who, what, more) =>
                new RaftMessage
                {
                    Type = who.Item1,
                    To = who.Item2,
                    From = who.Item3,
                    Term = who.Item4,
                    Reject = who.Item5,
                    LogTerm = what.Item1,
                    Index = what.Item2,
                    Commit = what.Item3,
                    RejectHint = what.Item4,
                    Entries = more.Item1,
                    Context = more.Item2,
                    Snapshot = more.Item3,
                }
        );

    [Fact]
    public void Message_WithAnyFields_IsTheSameAfterDecoding() =>
        Message
            .Seeded()
            .Sample(
                static message =>
                {
                    byte[] encoded = Encode(message);

                    RaftMessage decoded = RaftMessageCodec.Decode(encoded);

                    Assert.Equal(RaftMessageCodec.GetSize(message), encoded.Length);
                    Assert.Equal(RaftMessageCodec.Version, encoded[0]);
                    Assert.Equal(message.ToString(), decoded.ToString());
                    Assert.Equal(
                        (
                            message.Type,
                            message.To,
                            message.From,
                            message.Term,
                            message.Reject,
                            message.LogTerm,
                            message.Index,
                            message.Commit
                        ),
                        (
                            decoded.Type,
                            decoded.To,
                            decoded.From,
                            decoded.Term,
                            decoded.Reject,
                            decoded.LogTerm,
                            decoded.Index,
                            decoded.Commit
                        )
                    );
                    Assert.Equal(
                        (message.RejectHint, message.Snapshot?.Index, message.Snapshot?.Term, message.Snapshot?.Configuration),
                        (decoded.RejectHint, decoded.Snapshot?.Index, decoded.Snapshot?.Term, decoded.Snapshot?.Configuration)
                    );
                    Assert.Equal(message.Context.ToArray(), decoded.Context.ToArray());
                    Assert.Equal(message.Entries.ToArray().Select(Describe), decoded.Entries.ToArray().Select(Describe));
                },
                iter: 3_000
            );

    [Fact]
    public void Data_Truncated_IsAFormatException() =>
        Message
            .Seeded()
            .Sample(
                static message =>
                {
                    byte[] encoded = Encode(message);
                    for (int length = 0; length < encoded.Length; length++)
                    {
                        Assert.Throws<FormatException>(() => RaftMessageCodec.Decode(encoded.AsMemory(0, length)));
                    }

                    Assert.Throws<FormatException>(() => RaftMessageCodec.Decode((byte[])[.. encoded, 0]));
                },
                iter: 20
            );

    [Fact]
    public void Data_Changed_IsAMessageOrAFormatException() =>
        Gen.Select(Message, Gen.Select(Gen.Int[0, 10_000], Gen.Byte).Array[1, 4])
            .Seeded()
            .Sample(
                static (message, changes) =>
                {
                    byte[] encoded = Encode(message);
                    foreach ((int at, byte value) in changes)
                    {
                        encoded[at % encoded.Length] = value;
                    }

                    DecodeHostile(encoded);
                },
                iter: 5_000
            );

    [Fact]
    public void Data_OfRandomBytes_IsAMessageOrAFormatException() =>
        Gen
            .Byte.Array[0, 300]
            .Seeded()
            .Sample(static bytes => DecodeHostile([RaftMessageCodec.Version, (byte)MessageType.MsgApp, 0, .. bytes]), iter: 5_000);

    [Fact]
    public void Data_WithTheSmallestEntriesAndManyMembers_NeedsLessThanTwiceItsSize()
    {
        byte[] entries = Encode(new RaftMessage { Type = MessageType.MsgApp, Entries = new LogEntry[10_000] });
        ulong[] ids = [.. Enumerable.Range(1, 10_000).Select(static i => (ulong)i)];
        byte[] members = Encode(
            new RaftMessage { Type = MessageType.MsgSnap, Snapshot = new SnapshotMetadata(1, 1, new ConfState(ids, ids, ids, ids)) }
        );

        foreach (byte[] encoded in (byte[][])[entries, members])
        {
            DecodeHostile(encoded);
        }
    }

    [Fact]
    public void Data_OfAnotherVersion_SaysWhatToDo()
    {
        byte[] encoded = Encode(new RaftMessage { Type = MessageType.MsgHeartbeat });
        encoded[0] = 2;

        FormatException error = Assert.Throws<FormatException>(() => RaftMessageCodec.Decode(encoded));

        Assert.Contains("version 2", error.Message, StringComparison.Ordinal);
        Assert.Contains("Use the same version", error.Message, StringComparison.Ordinal);
    }

    private static byte[] Encode(in RaftMessage message)
    {
        var to = new ArrayBufferWriter<byte>();
        RaftMessageCodec.Encode(message, to);
        return to.WrittenSpan.ToArray();
    }

    /// <summary>Decodes the data, and checks the exception type and how much memory was allocated.</summary>
    private static void DecodeHostile(byte[] data)
    {
        // An exception or an empty snapshot also needs some memory.
        const int Objects = 32 * 1024;
        long before = GC.GetAllocatedBytesForCurrentThread();
        try
        {
            _ = RaftMessageCodec.Decode(data);
        }
        catch (FormatException)
        {
            // This is the documented error.
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, (2L * data.Length) + Objects);
    }

    private static (ulong, ulong, EntryType, string) Describe(LogEntry entry) =>
        (entry.Term, entry.Index, entry.Type, Convert.ToHexString(entry.Data.Span));
}

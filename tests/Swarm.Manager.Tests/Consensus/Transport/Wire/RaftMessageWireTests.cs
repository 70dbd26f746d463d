// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Raft;
using Raftpb = Swarm.Api.Raftpb;

namespace Swarm.Manager.Tests;

/// <summary>Tests that the hand-written codec and the generated <c>raftpb</c> types can read each other's messages.</summary>
public sealed class RaftMessageWireTests
{
    private static readonly Gen<ulong> Number = Gen.Frequency((1, Gen.Const(0UL)), (3, Gen.ULong[0, 200]), (1, Gen.ULong));
    private static readonly Gen<byte[]> Bytes = Gen.Byte.Array[0, 40];
    private static readonly Gen<LogEntry> Entry = Gen.Select(Number, Number, Bytes, Gen.Int[0, 2], static (term, index, data, type) =>
        new LogEntry(term, index, data, (EntryType)type)
    );

    private static readonly Gen<SnapshotMetadata> Snapshot = Gen.Select(
        Gen.ULong[1, 1000],
        Number,
        Gen.ULong[1, 9].Array[1, 4],
        Gen.ULong[10, 19].Array[0, 3],
        Gen.Bool,
        static (index, term, voters, learners, auto) =>
            new SnapshotMetadata(index, term, new ConfState(voters.Distinct(), learners.Distinct(), voters.Distinct().Take(1), [], auto))
    );

    private static readonly Gen<RaftMessage> Message = Gen.Select(
        Gen.Int[0, 13].Select(static n => Enum.GetValues<MessageType>()[n]),
        Number.Array[7],
        Entry.Array[0, 4],
        Snapshot,
        Gen.Bool,
        Bytes,
        static (type, n, entries, snapshot, reject, context) =>
            new RaftMessage
            {
                Type = type,
                To = n[0],
                From = n[1],
                Term = n[2],
                LogTerm = n[3],
                Index = n[4],
                Commit = n[5],
                RejectHint = n[6],
                Entries = entries,
                Snapshot = type == MessageType.MsgSnap ? snapshot : null,
                Reject = reject,
                Context = context,
            }
    );

    [Fact]
    public void Write_AnyMessage_GeneratedTypesReadTheSame() =>
        Gen.Select(Message, Bytes)
            .Seeded()
            .Sample(
                static (message, chunk) =>
                {
                    byte[] written = new RaftEnvelope(new RaftMessageWire(message, chunk)).ToByteArray();
                    Raftpb.Message read = StreamRaftMessageRequest.Parser.ParseFrom(written).Message;

                    Assert.Equal((int)message.Type, (int)read.Type);
                    Assert.Equal(
                        (
                            message.To,
                            message.From,
                            message.Term,
                            message.LogTerm,
                            message.Index,
                            message.Commit,
                            message.Reject,
                            message.RejectHint
                        ),
                        (read.To, read.From, read.Term, read.LogTerm, read.Index, read.Commit, read.Reject, read.RejectHint)
                    );
                    Assert.Equal(message.Context.ToArray(), read.Context.ToByteArray());
                    Assert.Equal(
                        message.Entries.ToArray().Select(static e => (e.Term, e.Index, (int)e.Type, Convert.ToHexString(e.Data.Span))),
                        read.Entries.Select(static e => (e.Term, e.Index, (int)e.Type, Convert.ToHexString(e.Data.Span)))
                    );
                    if (message.Snapshot is { } snapshot)
                    {
                        Assert.Equal(chunk, read.Snapshot.Data.ToByteArray());
                        Assert.Equal((snapshot.Index, snapshot.Term), (read.Snapshot.Metadata.Index, read.Snapshot.Metadata.Term));
                        Assert.Equal(snapshot.Configuration.Voters, read.Snapshot.Metadata.ConfState.Voters);
                        Assert.Equal(snapshot.Configuration.Learners, read.Snapshot.Metadata.ConfState.Learners);
                        Assert.Equal(snapshot.Configuration.VotersOutgoing, read.Snapshot.Metadata.ConfState.VotersOutgoing);
                        Assert.Equal(snapshot.Configuration.AutoLeave, read.Snapshot.Metadata.ConfState.AutoLeave);
                    }
                }
            );

    [Fact]
    public void Read_WhatGeneratedTypesWrite_IsTheSame() =>
        Gen.Select(Message, Bytes)
            .Seeded()
            .Sample(
                static (message, chunk) =>
                {
                    // Round-trip the message through the generated types. Like Go, they write every field that is set, even if it is zero.
                    byte[] written = new RaftEnvelope(new RaftMessageWire(message, chunk)).ToByteArray();
                    var theirs = StreamRaftMessageRequest.Parser.ParseFrom(written);
                    theirs.Message.Snapshot ??= new Raftpb.Snapshot
                    {
                        Metadata = new Raftpb.SnapshotMetadata
                        {
                            ConfState = new Raftpb.ConfState { AutoLeave = false },
                            Index = 0,
                            Term = 0,
                        },
                    };
                    theirs.Message.Commit = theirs.Message.Commit;
                    theirs.Message.RejectHint = theirs.Message.RejectHint;
                    theirs.Message.Vote = 7;

                    RaftMessageWire read = RaftEnvelope.Parser.ParseFrom(theirs.ToByteArray()).Messages.Single();

                    Assert.Equal(message.ToString(), read.ToMessage().ToString());
                    Assert.Equal(message.Snapshot is null ? [] : chunk, read.SnapshotData.ToArray());
                }
            );

    [Fact]
    public void Read_ManyMessages_AllInOrder() =>
        Message
            .Array[0, 20]
            .Seeded()
            .Sample(static messages =>
            {
                byte[] written = new RaftEnvelope(messages.Select(static m => new RaftMessageWire(m))).ToByteArray();
                Assert.Equal(
                    messages.Select(static m => m.ToString()),
                    RaftEnvelope.Parser.ParseFrom(written).Messages.Select(static m => m.ToMessage().ToString())
                );
            });

    [Fact]
    public void Read_PackedIds_AreRead()
    {
        // The snapshot field, its metadata with index 1, and the members.
        var message = new RaftMessageWire();
        message.MergeFrom(new byte[] { 0x4a, 14, 0x12, 12, 0x10, 1, 0x0a, 8, 0x0a, 3, 1, 2, 3, 0x12, 1, 9 });
        ConfState state = message.ToMessage().Snapshot!.Configuration;
        Assert.Equal([1UL, 2, 3], state.Voters);
        Assert.Equal([9UL], state.Learners);
    }

    [Fact]
    public void Read_CutAnywhere_IsRejectedOrAShorterMessage() =>
        Gen.Select(Message, Gen.Double[0, 1])
            .Seeded()
            .Sample(
                static (message, at) =>
                {
                    byte[] written = new RaftEnvelope(new RaftMessageWire(message)).ToByteArray();
                    try
                    {
                        _ = RaftEnvelope.Parser.ParseFrom(written.AsSpan(0, (int)(at * written.Length)));
                    }
                    catch (InvalidProtocolBufferException)
                    {
                        // Malformed data from a peer must not cause any other exception.
                    }
                }
            );
}

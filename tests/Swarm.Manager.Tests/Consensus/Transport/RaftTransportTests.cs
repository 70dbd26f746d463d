// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Grpc.Core;
using Swarm.Api;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Rpc;

namespace Swarm.Manager.Tests;

public sealed class RaftTransportTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void Members_OfThisProject_AgreeOverStreams(int seed)
    {
        var group = new WireGroup((ulong)seed, 3);
        WireGroup.Member leader = group.Elect();

        Task<object?>[] answers = [.. Enumerable.Range(1, 200).Select(n => leader.Node.ProposeAsync(Encoding.UTF8.GetBytes($"{n}")))];
        group.Until(() => answers.All(static a => a.IsCompletedSuccessfully));
        group.Until(() => group.Members.Values.All(static m => m.Machine.AppliedCommands.Count == 200));

        Assert.All(leader.Kinds, static kind => Assert.Equal(RaftPeerKind.Native, kind.Value));
        Assert.Equal(2, leader.Kinds.Count);
    }

    [Fact]
    public void LeaderIsKilled_ItsFollowersNeedNotWaitForTheirTimeouts()
    {
        List<double> waits = [];
        for (ulong seed = 1; seed <= 20; seed++)
        {
            var group = new WireGroup(seed, 3);
            WireGroup.Member leader = group.Elect();
            group.Loop.RunFor(TimeSpan.FromSeconds(3));
            leader = group.LeaderOrNone!;
            group.Crash(leader.Id);
            DateTimeOffset killed = group.Loop.Now;
            group.Elect();
            waits.Add((group.Loop.Now - killed).TotalMilliseconds);
        }

        waits.Sort();
        Assert.True(waits[10] < 700, $"median {waits[10]} ms");
        Assert.True(waits[^1] < 2000, $"worst {waits[^1]} ms");
    }

    [Fact]
    public void NewMember_FarBehind_GetsASnapshotInChunks()
    {
        var group = new WireGroup(7, 3, static o =>
        {
            o.SnapshotEntries = 50;
            o.KeepEntries = 10;
        });
        WireGroup.Member leader = group.Elect();
        string big = new('x', 30_000);
        Task<object?>[] answers = [.. Enumerable.Range(1, 120).Select(n => leader.Node.ProposeAsync(Encoding.UTF8.GetBytes($"{n}{big}")))];
        group.Until(() => answers.All(static a => a.IsCompletedSuccessfully) && leader.Storage.SnapshotIndex > 100);

        WireGroup.Member joined = group.Add(4, new MemoryStorage());
        Task<object?> change = leader.Node.ChangeMembersAsync(new ConfChange(ConfChangeType.AddNode, 4));
        group.Until(() => change.IsCompleted);
        group.Until(() => joined.Machine.AppliedCommands.Count == 120);

        Assert.True(joined.Machine.Restored >= 1);
        Assert.Equal(leader.Machine.AppliedCommands, joined.Machine.AppliedCommands);
    }

    [Fact]
    public void Network_LosesResetsAndDelays_TheGroupGoesOn()
    {
        var group = new WireGroup(8, 3);
        group.Network.Options.LossProbability = 0.02;
        group.Network.Options.ResetProbability = 0.01;
        int answered = 0;
        for (int n = 0; n < 60; n++)
        {
            WireGroup.Member leader = group.Elect();
            Task<object?> answer = leader.Node.ProposeAsync(Encoding.UTF8.GetBytes($"{n}"));
            group.Until(() => answer.IsCompleted);
            answered += answer.IsCompletedSuccessfully ? 1 : 0;
        }

        group.Network.StopFaults();
        group.Elect();
        group.Until(() => group.Members.Values.All(m => m.Machine.AppliedCommands.Count >= answered));
        Assert.True(answered > 30, $"{answered} of 60");
    }

    [Fact]
    public void SwarmKitMember_GetsACallAMessage_EntriesOneAfterTheOther()
    {
        var group = new WireGroup(9, 1);
        var theirs = new SwarmKitMember();
        group.Peers[2] = new RaftPeer(2, "node2", "host2:4242");
        group.AddHost(2, Api.Raft.BindService(theirs), Health.BindService(new WireGroup.WellService()));
        WireGroup.Member leader = group.Elect();

        _ = leader.Node.ChangeMembersAsync(new ConfChange(ConfChangeType.AddNode, 2));
        group.Until(() =>
            theirs.Taken.Any(static m => m.Type == Api.Raftpb.MessageType.MsgApp)
            && theirs.Taken.Count(static m => m.Type == Api.Raftpb.MessageType.MsgHeartbeat) > 3
        );

        Assert.Equal(RaftPeerKind.SwarmKit, leader.Kinds[2]);
        MessageAssert.Mentions(Assert.Single(leader.Log.Warnings), "node2", "runs SwarmKit", "Demote");
        Assert.All(theirs.Calls, static messages => Assert.Equal(1, messages));
        Assert.Equal(1, theirs.MostEntriesAtOnce);
        Assert.All(theirs.Taken, static m => Assert.Equal((1UL, 2UL), (m.From, m.To)));
    }

    [Fact]
    public void OldMember_WithoutPreVotes_GetsANormalVoteRequest()
    {
        var group = new WireGroup(13, 0);
        var old = new OldMember(group, 2);
        WireGroup.Member member = group.Add(
            1,
            MemoryStorage.Of(
                RaftInitialState.Bootstrap(new ConfChange(ConfChangeType.AddNode, 1), new ConfChange(ConfChangeType.AddNode, 2))
            )
        );

        group.Until(() => member.Node.Leader == 1);

        Assert.Contains(MessageType.MsgPreVote, old.Taken);
    }

    [Fact]
    public void Member_CutOffFromTheLeaderAlone_DoesNotDisturbIt()
    {
        var group = new WireGroup(14, 3);
        group.Elect();

        // After every broken connection, a member runs a health check on its peer.
        group.Network.Options.ResetProbability = 0.02;
        group.Loop.RunFor(TimeSpan.FromSeconds(20));
        group.Network.StopFaults();
        group.Loop.RunFor(TimeSpan.FromSeconds(10));
        WireGroup.Member leader = group.Elect();
        ulong term = leader.Node.Term;

        group.Network.Cut($"host{leader.Id}", $"host{group.Members.Keys.First(id => id != leader.Id)}");
        group.Loop.RunFor(TimeSpan.FromMinutes(2));

        Assert.All(group.Members.Values, member => Assert.Equal(term, member.Node.Term));
    }

    [Fact]
    public void Message_FromAnotherNodeThanItsMember_IsRejected()
    {
        var group = new WireGroup(10, 3);
        group.Elect();
        group.Peers[9] = new RaftPeer(9, "node9", "host9:4242");
        IRpcConnection connection = group.AddHost(9).Connect("host1:4242", "swarm-manager");

        RpcException rejected = group.Get(async () =>
            await Assert.ThrowsAsync<RpcException>(async () =>
                await connection.Invoker.AsyncUnaryCall(
                    RaftMethods.Process,
                    null,
                    default,
                    new RaftEnvelope(new RaftMessageWire(Heartbeat(from: 2)))
                )
            )
        );

        Assert.Equal(StatusCode.PermissionDenied, rejected.StatusCode);
        Assert.Contains("member 2 is not node node9", rejected.Status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void TransferLeadership_OnAFollower_IsForwardedToTheLeader()
    {
        var group = new WireGroup(15, 3);
        WireGroup.Member leader = group.Elect();
        WireGroup.Member[] others = [.. group.Members.Values.Where(m => m != leader)];
        group.Until(() => others.All(m => m.Node.Leader == leader.Id));

        others[0].Node.TransferLeadership(others[1].Id);

        group.Until(() => others[1].Node.LeadingTerm > 0);
    }

    [Fact]
    public void Read_SentToAFormerLeader_IsForwardedToTheLeader()
    {
        var group = new WireGroup(16, 0);
        var asker = new OldMember(group, 3);
        ConfChange[] first = [.. Enumerable.Range(1, 3).Select(static id => new ConfChange(ConfChangeType.AddNode, (ulong)id))];
        group.Peers[2] = new RaftPeer(2, "node2", "host2:4242");
        group.Add(1, MemoryStorage.Of(RaftInitialState.Bootstrap(first)));
        group.Add(2, MemoryStorage.Of(RaftInitialState.Bootstrap(first)));
        WireGroup.Member leader = group.Elect();
        WireGroup.Member other = group.Members.Values.Single(m => m != leader);
        group.Until(() => other.Node.Leader == leader.Id);

        var read = new RaftMessage
        {
            Type = MessageType.MsgReadIndex,
            From = 3,
            To = other.Id,
            Entries = new[] { new LogEntry(0, 0, new byte[8]) },
        };
        _ = asker.SendAsync(read);

        group.Until(() => asker.Taken.Contains(MessageType.MsgReadIndexResp));
    }

    [Fact]
    public void RemovedMember_IsNotified()
    {
        var group = new WireGroup(11, 3);
        WireGroup.Member leader = group.Elect();
        WireGroup.Member other = group.Members.Values.First(m => m != leader);
        group.Removed.Add(other.Id);
        group.Until(() => other.ToldItIsRemoved);
    }

    [Fact]
    public void VoteRequest_OfAMemberThatCannotBeCalledBack_IsNotTaken()
    {
        var group = new WireGroup(12, 3);
        WireGroup.Member leader = group.Elect();
        group.Loop.RunFor(TimeSpan.FromSeconds(2));
        ulong term = leader.Node.Term;
        group.Peers[9] = new RaftPeer(9, "node9", "nowhere:4242");
        IRpcConnection connection = group.AddHost(9).Connect($"host{leader.Id}:4242", "swarm-manager");
        var vote = new RaftMessage
        {
            Type = MessageType.MsgVote,
            From = 9,
            To = leader.Id,
            Term = term + 5,
            Index = 1000,
            LogTerm = 1000,
            Context = "CampaignTransfer"u8.ToArray(),
        };

        group.Get(async () =>
            await connection.Invoker.AsyncUnaryCall(RaftMethods.Process, null, default, new RaftEnvelope(new RaftMessageWire(vote)))
        );
        group.Loop.RunFor(TimeSpan.FromSeconds(15));
        Assert.Equal(term, leader.Node.Term);
    }

    [Fact]
    public void SnapshotChunks_ThatDiffer_AreRejected()
    {
        var group = new WireGroup(13, 3);
        WireGroup.Member member = group.Elect();
        group.Peers[9] = new RaftPeer(9, "node9", "host9:4242");
        IRpcConnection connection = group.AddHost(9).Connect($"host{member.Id}:4242", "swarm-manager");
        RaftMessage Chunk(ulong index) =>
            new()
            {
                Type = MessageType.MsgSnap,
                From = 9,
                To = member.Id,
                Term = 99,
                Snapshot = new SnapshotMetadata(index, 98, new ConfState([1, 2, 3])),
            };

        RpcException rejected = group.Get(async () =>
            await Assert.ThrowsAsync<RpcException>(async () =>
            {
                using var call = connection.Invoker.AsyncClientStreamingCall(RaftMethods.Stream, null, default);
                await call.RequestStream.WriteAsync(new RaftEnvelope(new RaftMessageWire(Chunk(500), "a"u8.ToArray())));
                await call.RequestStream.WriteAsync(new RaftEnvelope(new RaftMessageWire(Chunk(501), "b"u8.ToArray())));
                await call.RequestStream.CompleteAsync();
                await call.ResponseAsync;
            })
        );

        Assert.Equal(StatusCode.InvalidArgument, rejected.StatusCode);
        Assert.True(member.Node.Term < 99);
    }

    private static RaftMessage Heartbeat(ulong from) =>
        new()
        {
            Type = MessageType.MsgHeartbeat,
            From = from,
            To = 1,
            Term = 50,
        };

    /// <summary>A member that votes for every candidate and ignores pre-votes.</summary>
    private sealed class OldMember
    {
        private readonly IRpcConnector _connector;

        public OldMember(WireGroup group, ulong id)
        {
            group.Peers[id] = new RaftPeer(id, $"node{id}", $"host{id}:4242");
            _connector = group.AddHost(
                id,
                ServerServiceDefinition.CreateBuilder().AddMethod(RaftMethods.Stream, TakeAsync).Build(),
                Health.BindService(new WireGroup.WellService())
            );
        }

        public List<MessageType> Taken { get; } = [];

        public async Task SendAsync(RaftMessage message)
        {
            await using IRpcConnection to = _connector.Connect($"host{message.To}:4242", "swarm-manager");
            await to.Invoker.AsyncUnaryCall(RaftMethods.Process, null, default, new RaftEnvelope(new RaftMessageWire(message)));
        }

        private async Task<StreamRaftMessageResponse> TakeAsync(IAsyncStreamReader<RaftEnvelope> messages, ServerCallContext context)
        {
            while (await messages.MoveNext(context.CancellationToken))
            {
                foreach (RaftMessageWire wire in messages.Current.Messages)
                {
                    RaftMessage message = wire.ToMessage();
                    Taken.Add(message.Type);
                    if (message.Type == MessageType.MsgVote)
                    {
                        await SendAsync(
                            new RaftMessage
                            {
                                Type = MessageType.MsgVoteResp,
                                From = message.To,
                                To = message.From,
                                Term = message.Term,
                            }
                        );
                    }
                }
            }

            return new StreamRaftMessageResponse();
        }
    }

    private sealed class SwarmKitMember : Api.Raft.RaftBase
    {
        private int _entriesNow;

        public List<Api.Raftpb.Message> Taken { get; } = [];

        public List<int> Calls { get; } = [];

        public int MostEntriesAtOnce { get; private set; }

        public override async Task<StreamRaftMessageResponse> StreamRaftMessage(
            IAsyncStreamReader<StreamRaftMessageRequest> requestStream,
            ServerCallContext context
        )
        {
            int messages = 0;
            bool entries = false;
            while (await requestStream.MoveNext(context.CancellationToken))
            {
                messages++;
                Taken.Add(requestStream.Current.Message);
                if (requestStream.Current.Message.Type == Api.Raftpb.MessageType.MsgApp && !entries)
                {
                    entries = true;
                    MostEntriesAtOnce = Math.Max(MostEntriesAtOnce, ++_entriesNow);
                }
            }

            _entriesNow -= entries ? 1 : 0;
            Calls.Add(messages);
            return new StreamRaftMessageResponse();
        }
    }
}

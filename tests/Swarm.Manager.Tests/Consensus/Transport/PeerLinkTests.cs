// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Rpc;

namespace Swarm.Manager.Tests;

/// <summary>Tests sending messages to a single peer, where a test service records them.</summary>
public sealed class PeerLinkTests
{
    private const int Count = 300;

    [Fact]
    public void Credentials_Replaced_StreamMovesToANewConnectionWithoutLossOrDisorder()
    {
        var group = new WireGroup(1, 1);
        var notes = new Notes(group);
        ServerServiceDefinition link = ServerServiceDefinition.CreateBuilder().AddMethod(RaftMethods.Link, notes.LinkAsync).Build();
        Meet(group, link, Api.Ext.Peer.BindService(new WireGroup.AbleService()));
        WireGroup.Member sender = group.Members[1];
        for (int n = 1; n <= Count; n++)
        {
            sender.Transport.Send([Append((ulong)n)]);
            group.Loop.RunFor(TimeSpan.FromMilliseconds(1));
            if (n % 100 == 50)
            {
                sender.Credentials.Replace(group.Issue(1));
            }
        }

        group.Until(() => notes.Entries.Count == Count);
        Assert.Equal(Enumerable.Range(1, Count).Select(static n => (ulong)n), notes.Entries);
        Assert.Equal(4, notes.Calls);
        Assert.Equal(1, notes.MostAtOnce);
    }

    [Fact]
    public void SwarmKitMember_AppendsThatFollowEachOther_GoTogetherOneCallAtATime()
    {
        var group = new WireGroup(2, 1);
        var notes = new Notes(group);
        Meet(group, ServerServiceDefinition.CreateBuilder().AddMethod(RaftMethods.Stream, notes.StreamAsync).Build());
        for (int n = 1; n <= Count; n++)
        {
            group.Members[1].Transport.Send([Append((ulong)n)]);
        }

        group.Until(() => notes.Entries.Count == Count);
        Assert.Equal(Enumerable.Range(1, Count).Select(static n => (ulong)n), notes.Entries);
        Assert.Equal(1, notes.MostAtOnce);
        Assert.True(notes.Calls < 10, $"{notes.Calls} calls");
        Assert.Equal((ulong)Count - 1, notes.Commit);
    }

    [Fact]
    public void SwarmKitMember_ManyAnswersAtOnce_AllArrive()
    {
        var group = new WireGroup(3, 1);
        var notes = new Notes(group);
        Meet(group, ServerServiceDefinition.CreateBuilder().AddMethod(RaftMethods.Stream, notes.StreamAsync).Build());
        RaftMessage[] answers =
        [
            .. Enumerable
                .Range(1, Count)
                .Select(static n => new RaftMessage
                {
                    Type = MessageType.MsgAppResp,
                    From = 1,
                    To = 2,
                    Term = 5,
                    Index = (ulong)n,
                }),
        ];
        group.Members[1].Transport.Send(answers);
        group.Until(() => notes.Calls == Count);
        Assert.Equal(RaftTransportLimits.MaxParallelCalls, notes.MostAtOnce);
    }

    [Fact]
    public void Snapshot_IsReadWhereNothingElseWaits()
    {
        var group = new WireGroup(4, 1);
        var notes = new Notes(group);
        Meet(group, ServerServiceDefinition.CreateBuilder().AddMethod(RaftMethods.Stream, notes.StreamAsync).Build());
        WireGroup.Member sender = group.Members[1];
        var content = new WatchedStream(2_000_000);
        sender.Transport.SendSnapshot(
            new RaftMessage
            {
                Type = MessageType.MsgSnap,
                From = 1,
                To = 2,
                Snapshot = new SnapshotMetadata(9, 4, new ConfState([1])),
            },
            () => content
        );
        group.Until(() => notes.SnapshotBytes == 2_000_000 && content.IsDisposed);
        Assert.All(content.ReadIn, context => Assert.Same(sender.Disk, context));
        Assert.Equal(1, notes.Calls);
    }

    [Fact]
    public void Snapshot_RequestedDuringAnother_ReplacesIt()
    {
        var group = new WireGroup(7, 1);
        var notes = new Notes(group);
        Meet(group, ServerServiceDefinition.CreateBuilder().AddMethod(RaftMethods.Stream, notes.StreamAsync).Build());
        var first = new WatchedStream(200_000_000);
        var second = new WatchedStream(2_000_000);
        Send(first, 9);
        group.Until(() => notes.SnapshotBytes > 0);

        Send(second, 12);
        group.Until(() => first.IsDisposed && second.IsDisposed);

        // The snapshot has almost 400 chunks.
        Assert.InRange(first.ReadIn.Count, 1, 100);
        Assert.InRange(notes.SnapshotBytes, 2_000_000, 100_000_000);

        void Send(Stream content, ulong index) =>
            group
                .Members[1]
                .Transport.SendSnapshot(
                    new RaftMessage
                    {
                        Type = MessageType.MsgSnap,
                        From = 1,
                        To = 2,
                        Snapshot = new SnapshotMetadata(index, 4, new ConfState([1])),
                    },
                    () => content
                );
    }

    [Fact]
    public void Snapshot_ItsSenderIsRemovedBeforeTheEnd_IsNotUsed()
    {
        var group = new WireGroup(8, 1);
        WireGroup.Member receiver = group.Elect();
        ulong term = receiver.Node.Term;
        IRpcConnection sender = group.AddHost(9).Connect("host1:4242", "swarm-manager");
        var message = new RaftMessage
        {
            Type = MessageType.MsgSnap,
            From = 9,
            To = 1,
            Term = term + 5,
            Snapshot = new SnapshotMetadata(99, term + 5, new ConfState([1, 9])),
        };

        RpcException error = group.Get(async () =>
        {
            using var call = sender.Invoker.AsyncClientStreamingCall(RaftMethods.Stream, null, default);
            await call.RequestStream.WriteAsync(new RaftEnvelope(new RaftMessageWire(message, new byte[10])));
            await Task.Delay(TimeSpan.FromSeconds(1), receiver.Host.Time);
            group.Removed.Add(9);
            await call.RequestStream.CompleteAsync();
            return await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync);
        });

        Assert.Equal(StatusCode.NotFound, error.StatusCode);
        Assert.Equal(term, receiver.Node.Term);
    }

    [Fact]
    public void VoteRequest_WhileTheConnectionIsGivenUp_IsNotTakenAndHarmsNobody()
    {
        var group = new WireGroup(5, 3);
        WireGroup.Member member = group.Elect();
        group.Loop.RunFor(TimeSpan.FromSeconds(1));
        ulong term = member.Node.Term;
        var transport = new RaftTransport(member, new GivenUpConnector(), member.Host.Create("given-up"), member.Disk);
        transport.Attach(member.Node);
        group.Peers[9] = new RaftPeer(9, "node9", "host9:4242");
        group.AddHost(8, new RaftReceiver(member, transport, () => member.Node).Bind());
        IRpcConnection candidate = group.AddHost(9).Connect("host8:4242", "swarm-manager");
        var vote = new RaftMessage
        {
            Type = MessageType.MsgVote,
            From = 9,
            To = member.Id,
            Term = term + 5,
            Index = 1000,
            LogTerm = 1000,
            Context = "CampaignTransfer"u8.ToArray(),
        };

        // An unhandled exception here would abort the simulation, and would crash a real process.
        group.Get(async () =>
            await candidate.Invoker.AsyncUnaryCall(RaftMethods.Process, null, default, new RaftEnvelope(new RaftMessageWire(vote)))
        );
        transport.Send([
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeat,
                From = member.Id,
                To = 9,
                Term = 1,
            },
        ]);
        transport.SendSnapshot(
            new RaftMessage
            {
                Type = MessageType.MsgSnap,
                From = member.Id,
                To = 9,
                Snapshot = new SnapshotMetadata(9, 4, new ConfState([1])),
            },
            () => new WatchedStream(1)
        );
        group.Loop.RunFor(TimeSpan.FromSeconds(5));
        Assert.Equal(term, member.Node.Term);
    }

    [Fact]
    public void Member_WhoseAddressIsNone_IsUnreachable()
    {
        var group = new WireGroup(6, 1);
        WireGroup.Member sender = group.Members[1];
        var transport = new RaftTransport(sender, new GrpcConnector(RpcTrust.Unverified), sender.Host.Create("wrong"), sender.Disk);
        transport.Attach(sender.Node);
        group.Peers[2] = new RaftPeer(2, "node2", "no address");
        transport.Send([Append(1)]);
        Assert.False(group.Get(() => transport.IsHealthyAsync(2)));
    }

    [Theory]
    [InlineData(StatusCode.PermissionDenied, "Permission denied: node node1 was removed from swarm", true, true)]
    [InlineData(StatusCode.PermissionDenied, "Permission denied: it is for managers; any words [swarm.removed-node=node1]", true, true)]
    [InlineData(StatusCode.NotFound, "raft: member was removed from the cluster", true, false)]
    [InlineData(StatusCode.PermissionDenied, "Permission denied: remote certificate not part of organization: c2", false, false)]
    public void Member_ThatRejects_SaysWhetherThisOneWasRemoved(StatusCode code, string text, bool isRemoved, bool withNode)
    {
        var group = new WireGroup(8, 1);
        int calls = 0;
        ServerServiceDefinition link = ServerServiceDefinition.CreateBuilder().AddMethod(RaftMethods.Link, Reject).Build();
        Meet(group, link, Api.Ext.Peer.BindService(new WireGroup.AbleService()));

        group.Members[1].Transport.Send([Append(1)]);

        group.Until(() => calls > 0);
        group.Loop.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal((isRemoved, withNode), (group.Members[1].ToldItIsRemoved, group.Members[1].ToldItsNodeIsRemoved));

        Task Reject(IAsyncStreamReader<RaftEnvelope> batches, IServerStreamWriter<Api.Ext.RaftBatchAck> answers, ServerCallContext context)
        {
            calls++;
            return Task.FromException(new RpcException(new Status(code, text)));
        }
    }

    /// <summary>
    /// A manager lost its disk and formed a different cluster. The leader must not keep reconnecting to it many times per second.
    /// </summary>
    [Fact]
    public void Member_ThatRejectsForHours_IsCalledSeldom_UntilItSendsAMessage()
    {
        var group = new WireGroup(10, 1);
        int calls = 0;
        ServerServiceDefinition link = ServerServiceDefinition.CreateBuilder().AddMethod(RaftMethods.Link, Reject).Build();
        group.Peers[2] = new RaftPeer(2, "node2", "host2:4242");
        IRpcConnection member = group
            .AddHost(2, link, Health.BindService(new WireGroup.WellService()), Api.Ext.Peer.BindService(new WireGroup.AbleService()))
            .Connect("host1:4242", "swarm-manager");

        Send(TimeSpan.FromHours(1));

        // Once a second, so that a member that lost its disk hears from this one before it creates a cluster.
        Assert.InRange(calls, 3000, 3700);

        // The last attempt was a moment ago, so the next one would not be due for almost 1 s.
        int before = calls;
        group.Until(() => Send(TimeSpan.FromMilliseconds(10)) > before);
        before = calls;
        var sign = new RaftMessage
        {
            Type = MessageType.MsgHeartbeatResp,
            From = 2,
            To = 1,
            Term = 1,
        };
        group.Get(async () =>
            await member.Invoker.AsyncUnaryCall(RaftMethods.Process, null, default, new RaftEnvelope(new RaftMessageWire(sign)))
        );
        Assert.Equal(before + 1, Send(TimeSpan.FromMilliseconds(200)));

        int Send(TimeSpan time)
        {
            for (DateTimeOffset end = group.Loop.Now + time; group.Loop.Now < end; )
            {
                group.Members[1].Transport.Send([Append(1)]);
                group.Loop.RunFor(TimeSpan.FromMilliseconds(100) < time ? TimeSpan.FromMilliseconds(100) : time);
            }

            return calls;
        }

        Task Reject(IAsyncStreamReader<RaftEnvelope> batches, IServerStreamWriter<Api.Ext.RaftBatchAck> answers, ServerCallContext context)
        {
            calls++;
            return Task.FromException(new RpcException(new Status(StatusCode.PermissionDenied, "this is another cluster")));
        }
    }

    [Fact]
    public void RemovedMember_ThatNeverStops_IsReportedOnce()
    {
        var group = new WireGroup(9, 2);
        group.Removed.Add(1);
        List<string> lines = group.Members[2].Log.Lines;

        // A removed manager soon stops, and the same happens after every restart.
        for (int start = 0; start < 3; start++)
        {
            group.Network.Heal();
            Send(20);
            group.Network.Cut("host1", "host2");
            group.Loop.RunFor(TimeSpan.FromMinutes(5));
        }

        group.Network.Heal();

        Assert.Empty(lines);
        Send(120);
        Assert.Contains("manager node1 is not a member", Assert.Single(lines), StringComparison.Ordinal);

        void Send(int seconds)
        {
            for (; seconds > 0; seconds--)
            {
                group.Members[1].Transport.Send([Append(1)]);
                group.Loop.RunFor(TimeSpan.FromSeconds(1));
            }
        }
    }

    private static void Meet(WireGroup group, params IEnumerable<ServerServiceDefinition> services)
    {
        group.Peers[2] = new RaftPeer(2, "node2", "host2:4242");
        group.AddHost(2, [.. services, Health.BindService(new WireGroup.WellService())]);
    }

    private static RaftMessage Append(ulong index) =>
        new()
        {
            Type = MessageType.MsgApp,
            From = 1,
            To = 2,
            Term = 5,
            Index = index - 1,
            LogTerm = 5,
            Commit = index - 1,
            Entries = new[] { new LogEntry(5, index, new byte[10]) },
        };

    /// <summary>Records each batch after a delay, so that other messages can overtake it.</summary>
    private sealed class Notes(WireGroup group)
    {
        private readonly TimeProvider _time = group.Loop.AddHost("notes").Time;
        private int _now;

        public List<ulong> Entries { get; } = [];

        public ulong Commit { get; private set; }

        public long SnapshotBytes { get; private set; }

        public int Calls { get; private set; }

        public int MostAtOnce { get; private set; }

        public async Task LinkAsync(
            IAsyncStreamReader<RaftEnvelope> batches,
            IServerStreamWriter<Api.Ext.RaftBatchAck> answers,
            ServerCallContext context
        ) => await TakeAsync(batches, context);

        public async Task<StreamRaftMessageResponse> StreamAsync(IAsyncStreamReader<RaftEnvelope> messages, ServerCallContext context)
        {
            await TakeAsync(messages, context);
            return new StreamRaftMessageResponse();
        }

        private async Task TakeAsync(IAsyncStreamReader<RaftEnvelope> batches, ServerCallContext context)
        {
            Calls++;
            MostAtOnce = Math.Max(MostAtOnce, ++_now);
            while (await batches.MoveNext(context.CancellationToken))
            {
                await Task.Delay(TimeSpan.FromMilliseconds(3), _time);
                foreach (RaftMessageWire wire in batches.Current.Messages)
                {
                    RaftMessage message = wire.ToMessage();
                    SnapshotBytes += wire.SnapshotData.Length;
                    Commit = message.Commit;
                    foreach (LogEntry entry in message.Entries.ToArray())
                    {
                        Entries.Add(entry.Index);
                    }
                }
            }

            _now--;
        }
    }

    private sealed class WatchedStream(int length) : MemoryStream(new byte[length])
    {
        public List<SynchronizationContext?> ReadIn { get; } = [];

        public bool IsDisposed { get; private set; }

        public override int Read(Span<byte> buffer)
        {
            ReadIn.Add(SynchronizationContext.Current);
            return base.Read(buffer);
        }

        protected override void Dispose(bool disposing)
        {
            IsDisposed = true;
            base.Dispose(disposing);
        }
    }

    private sealed class GivenUpConnector : IRpcConnector
    {
        public IRpcConnection Connect(string address, string serverName) => new Connection();

        private sealed class Connection : IRpcConnection
        {
            public CallInvoker Invoker => throw new ObjectDisposedException(nameof(IRpcConnection));

            public ValueTask DisposeAsync() => ValueTask.CompletedTask;
        }
    }
}

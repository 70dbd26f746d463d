// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Google.Protobuf;
using Swarm.Agent.Networking.Wire;
using Swarm.Tests.Gossip;
using Change = Swarm.Agent.Networking.Wire.EntryEvent.Types.Change;

namespace Swarm.Agent.Networking.Tests.Gossip;

/// <summary>Whatever happens, our member must not harm the others.</summary>
public sealed class GossipSafetyTests
{
    private static readonly IPEndPoint Docker = IPEndPoint.Parse("10.0.0.9:7946");

    /// <summary>
    /// 500 histories with loss, restarts, partitions, and corrupt and replayed messages. In practice, encryption prevents most of this. The
    /// group must heal afterward.
    /// </summary>
    [Fact]
    public void RandomHistories_WithCorruptAndReplayedMessages_EndWithAgreement()
    {
        TestSeeds
            .Of(fast: 40, all: 500)
            .ForEach(seed =>
            {
                SimulatedGroup group = GossipGroupTests.Create((int)seed, 3 + (int)(seed % 4), static o =>
                    o.SyncInterval = TimeSpan.FromSeconds(5)
                );
                group.Loss = group.Next(20);
                group.Corruption = group.Next(8);
                group.Replay = group.Next(10);
                for (int step = 0; step < 12; step++)
                {
                    Disturb(group);
                    group.Run(TimeSpan.FromSeconds(group.Next(5)));
                }

                group.Loss = 0;
                group.Corruption = 0;
                group.Replay = 0;
                group.Sides.Clear();
                for (int second = 0; group.FindDifference().Length > 0; second++)
                {
                    if (second == 1200)
                    {
                        Assert.Fail($"seed {seed}:\n{group}");
                    }

                    group.Run(TimeSpan.FromSeconds(1));
                }
            });
    }

    [Fact]
    public void Messages_NeverDeclareOthersDead_AndSuspectOnlyAfterSeveralFailedProbes()
    {
        SimulatedGroup group = GossipGroupTests.Create(3, 10);
        DateTimeOffset? suspectedAt = null;
        group.OnSent = (sender, message) => GossipReader.Read(message, 100_000, (kind, content) =>
            {
                if (kind is MessageKind.Dead or MessageKind.Suspect)
                {
                    var accusation = FailureReport.Read(MessageBody.Read(content, out _));
                    Assert.Equal(MessageKind.Suspect, kind);
                    Assert.Equal("member05", accusation.Member);
                    suspectedAt ??= group.Now;
                }
            });
        group.Run(TimeSpan.FromMinutes(5));
        Assert.Null(suspectedAt);

        DateTimeOffset killedAt = group.Now;
        group.Kill(group.Members[5]);
        group.Run(TimeSpan.FromMinutes(5));

        Assert.InRange(suspectedAt!.Value - killedAt, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(30));
    }

    [Fact]
    public void IsolatedMember_SuspectsNobody()
    {
        SimulatedGroup group = GossipGroupTests.Create(4, 12);
        group.RunUntil(() => group.FindDifference().Length == 0, TimeSpan.FromMinutes(5));
        group.Sides[7] = 1;

        group.Run(TimeSpan.FromMinutes(10));

        Assert.Equal(0, group.Members[7].Machine!.Statistics.Suspicions);
        Assert.All(group.Members[7].Machine!.Members, static m => Assert.False(m.IsReachable));
    }

    [Fact]
    public void LogicalTimes_OfOthers_AreNotAdopted()
    {
        GossipMachine machine = CreateJoined(out DateTimeOffset now);
        machine.OnPacket(Entry("docker1", "their-key", time: 1UL << 50), Docker, now);
        Assert.Single(machine.GetEntries("net"));

        machine.SetContent(["net"], [new GossipEntry("net", "t", "own", new byte[] { 2 })], now);
        machine.OnTimer(now += TimeSpan.FromSeconds(5));

        ulong[] times = [.. GetEntries(machine.TakeOutputs()).Where(static e => e.Member == "ours").Select(static e => e.Time)];
        Assert.NotEmpty(times);
        Assert.All(times, static t => Assert.InRange(t, 1UL, 10UL));
    }

    [Fact]
    public void ImpossibleTime_IsIgnored()
    {
        GossipMachine machine = CreateJoined(out DateTimeOffset now);

        machine.OnPacket(Entry("docker1", "key", time: ulong.MaxValue), Docker, now);

        Assert.Empty(machine.GetEntries("net"));
    }

    [Fact]
    public void ResponseToATableRequest_HasTheNextTime()
    {
        GossipMachine machine = CreateJoined(out DateTimeOffset now);
        machine.TakeOutputs();
        var request = new TableSync
        {
            Time = 700,
            IsRequest = true,
            Member = "docker1",
            Networks = { "net", "other" },
        };

        Assert.Null(machine.OnStream(Stream(DataKind.TableSync, request), now));

        GossipOutput.Connect response = Assert.Single(machine.TakeOutputs().OfType<GossipOutput.Connect>());
        Assert.Equal((Docker, false), (response.To, response.HasResponse));
        TableSync tables = TableSync.Parser.ParseFrom(ReadData(response.Message).Content);
        Assert.Equal((701UL, false, "ours"), (tables.Time, tables.IsRequest, tables.Member));
        Assert.Equal(["net"], tables.Networks);
    }

    /// <summary>A new Docker Engine waits up to 30 s for this response before it uses the network.</summary>
    [Fact]
    public void TableRequest_OfAMemberThatIsNotKnownYet_GetsItsResponseLater()
    {
        GossipMachine machine = CreateJoined(out DateTimeOffset now);
        machine.TakeOutputs();
        var request = new TableSync
        {
            Time = 3,
            IsRequest = true,
            Member = "docker2",
            Networks = { "net" },
        };
        Assert.Null(machine.OnStream(Stream(DataKind.TableSync, request), now));
        Assert.Empty(machine.TakeOutputs().OfType<GossipOutput.Connect>());

        IPEndPoint address = IPEndPoint.Parse("10.0.0.8:7946");
        var record = new MemberAnnouncement("docker2", address, 1, MemberState.Alive, MemberAnnouncement.LocalVersions, default);
        machine.OnPacket(record.ToAlive(), Docker, now);

        GossipOutput.Connect response = Assert.Single(machine.TakeOutputs().OfType<GossipOutput.Connect>());
        Assert.Equal((address, false), (response.To, response.HasResponse));
        Assert.False(TableSync.Parser.ParseFrom(ReadData(response.Message).Content).IsRequest);
    }

    [Fact]
    public void OwnEntryFromAnEarlierStart_IsDeleted()
    {
        GossipMachine machine = CreateJoined(out DateTimeOffset now);

        machine.OnPacket(Entry("ours", "old-key", time: 40), Docker, now);
        machine.OnTimer(now += TimeSpan.FromSeconds(5));

        EntryEvent deleted = GetEntries(machine.TakeOutputs()).First(static e => e.Key == "old-key");
        Assert.Equal((Change.Deleted, 41UL), (deleted.Change, deleted.Time));
        Assert.InRange(deleted.RemainingSeconds, 1700, 1800);
        Assert.Equal(1, Assert.Single(deleted.Value));
    }

    /// <summary>Docker Engines use a deleted entry's value to find the container to remove.</summary>
    [Fact]
    public void DeletedEntries_KeepTheirValues()
    {
        GossipMachine machine = CreateJoined(out DateTimeOffset now);
        machine.OnPacket(Entry("docker1", "their-key", time: 6), Docker, now);
        machine.OnPacket(Entry("docker1", "their-key", time: 7, Change.Deleted), Docker, now);

        machine.SetContent(["net"], [], now);
        machine.OnTimer(now += TimeSpan.FromSeconds(5));

        EntryEvent own = GetEntries(machine.TakeOutputs()).First(static e => e.Key == "own");
        Assert.Equal(Change.Deleted, own.Change);
        Assert.Equal(1, Assert.Single(own.Value));

        var request = new TableSync
        {
            Time = 8,
            IsRequest = true,
            Member = "docker1",
            Networks = { "net" },
        };
        Assert.Null(machine.OnStream(Stream(DataKind.TableSync, request), now));
        GossipOutput.Connect response = Assert.Single(machine.TakeOutputs().OfType<GossipOutput.Connect>());
        Data tables = Data.Parser.ParseFrom(TableSync.Parser.ParseFrom(ReadData(response.Message).Content).Data);
        EntryEvent[] entries =
        [
            .. Batch
                .Parser.ParseFrom(tables.Content)
                .Items.Select(static i => EntryEvent.Parser.ParseFrom(Data.Parser.ParseFrom(i.Data).Content)),
        ];
        Assert.Equal(2, entries.Length);
        Assert.All(entries, static e => Assert.Equal((Change.Deleted, 1), (e.Change, e.Value.Length)));
    }

    /// <summary>Docker Engines crash if they receive such a member.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public void Member_WithoutAllVersions_IsIgnored(int versions)
    {
        DateTimeOffset now = DateTimeOffset.UnixEpoch;
        GossipMachine machine = Create(now);

        machine.OnPacket(
            new MemberAnnouncement(
                "docker2",
                Docker,
                1,
                MemberState.Alive,
                MemberAnnouncement.LocalVersions[..versions],
                default
            ).ToAlive(),
            Docker,
            now
        );

        Assert.Empty(machine.Members);
    }

    [Fact]
    public void Update_IsSentAsAnUpdate()
    {
        GossipMachine machine = CreateJoined(out DateTimeOffset now);

        machine.SetContent(["net"], [new GossipEntry("net", "t", "own", new byte[] { 2 }) { IsUpdate = true }], now);
        machine.OnTimer(now += TimeSpan.FromSeconds(5));

        EntryEvent updated = GetEntries(machine.TakeOutputs()).First(static e => e.Key == "own");
        Assert.Equal(Change.Updated, updated.Change);
    }

    [Fact]
    public void MemberThatWasAlone_InformsAllAboutItsNetworks()
    {
        DateTimeOffset now = DateTimeOffset.UnixEpoch;
        GossipMachine machine = Create(now);
        for (int i = 0; i < 100; i++)
        {
            machine.OnTimer(now += TimeSpan.FromMilliseconds(100));
        }

        Assert.Empty(GetNetworks(machine.TakeOutputs()));

        Join(machine, now);
        machine.OnTimer(now += TimeSpan.FromSeconds(1));

        Assert.Contains("net", GetNetworks(machine.TakeOutputs()));
    }

    [Fact]
    public void MemberThatWasDeclaredDead_SendsItsNetworksAndEntriesAgain()
    {
        GossipMachine machine = CreateJoined(out DateTimeOffset now);
        for (int i = 0; i < 20; i++)
        {
            machine.OnTimer(now += TimeSpan.FromMilliseconds(100));
        }

        machine.TakeOutputs();
        machine.OnTimer(now += TimeSpan.FromMilliseconds(100));
        Assert.Empty(GetNetworks(machine.TakeOutputs()));

        machine.OnPacket(new FailureReport(6, "ours", "docker2").ToMessage(MessageKind.Dead), Docker, now);
        machine.OnTimer(now += TimeSpan.FromSeconds(2));

        IReadOnlyList<GossipOutput> outputs = machine.TakeOutputs();
        Assert.Contains("net", GetNetworks(outputs));
        Assert.Contains(outputs.OfType<GossipOutput.Connect>(), static c =>
            c.To.Equals(Docker) && c.Message.Span[0] == (byte)MessageKind.Exchange
        );
    }

    [Fact]
    public void Suspicion_OfThisMember_IsCorrectedWithAHigherIncarnation()
    {
        GossipMachine machine = CreateJoined(out DateTimeOffset now);
        machine.TakeOutputs();

        machine.OnPacket(new FailureReport(6, "ours", "docker1").ToMessage(MessageKind.Suspect), Docker, now);
        machine.OnTimer(now += TimeSpan.FromSeconds(5));

        var alive = new List<uint>();
        foreach (GossipOutput.SendPacket packet in machine.TakeOutputs().OfType<GossipOutput.SendPacket>())
        {
            GossipReader.Read(packet.Message, 100_000, (kind, content) =>
            {
                if (kind == MessageKind.Alive && MemberAnnouncement.ReadAlive(MessageBody.Read(content, out _)) is { Name: "ours" } self)
                {
                    alive.Add(self.Incarnation);
                }
            });
        }

        Assert.Equal([7u], alive.Distinct());
        Assert.Equal(1, machine.Statistics.Refutations);
    }

    private static void Disturb(SimulatedGroup group)
    {
        SimulatedMember member = group.Members[1 + group.Next(group.Members.Count)];
        switch (group.Next(6))
        {
            case 0 when group.Running.Count() > 2 && member.Machine is not null:
                group.Kill(member);
                break;
            case 1 or 2 when member.Machine is null:
                group.Start(member);
                break;
            case 3:
                group.Sides[member.Number] = group.Next(2);
                break;
            default:
                GossipGroupTests.ChangeContent(group);
                break;
        }
    }

    /// <summary>Creates a member that knows one Docker Engine on the same network.</summary>
    private static GossipMachine CreateJoined(out DateTimeOffset now)
    {
        now = DateTimeOffset.UnixEpoch;
        GossipMachine machine = Create(now);
        Join(machine, now);
        return machine;
    }

    private static GossipMachine Create(DateTimeOffset now)
    {
        var machine = new GossipMachine(new GossipOptions { Name = "ours", Address = IPEndPoint.Parse("10.0.0.1:7946") }, seed: 1);
        machine.SetContent(["net"], [new GossipEntry("net", "t", "own", new byte[] { 1 })], now);
        machine.Start(now);
        return machine;
    }

    private static void Join(GossipMachine machine, DateTimeOffset now)
    {
        var docker = new MemberAnnouncement("docker1", Docker, 1, MemberState.Alive, MemberAnnouncement.LocalVersions, default);
        byte[] networks = new Data
        {
            Kind = DataKind.AttachmentList,
            Content = new AttachmentList
            {
                Time = 5,
                Member = "docker1",
                Attachments =
                {
                    new Attachment
                    {
                        Member = "docker1",
                        Network = "net",
                        Time = 5,
                    },
                },
            }.ToByteString(),
        }.ToByteArray();
        Assert.NotNull(machine.OnStream(new ExchangeMessage([docker], networks, IsJoin: true).ToMessage(), now));
    }

    private static byte[] Entry(string owner, string key, ulong time, Change change = Change.Created) =>
        GossipWriter.CreateData(
            new Data
            {
                Kind = DataKind.Entry,
                Content = new EntryEvent
                {
                    Change = change,
                    Time = time,
                    Member = owner,
                    Network = "net",
                    Table = "t",
                    Key = key,
                    Value = ByteString.CopyFrom(1),
                }.ToByteString(),
            }.ToByteArray()
        );

    private static ReadOnlyMemory<byte> Stream(DataKind kind, IMessage content)
    {
        byte[] data = new Data { Kind = kind, Content = content.ToByteString() }.ToByteArray();
        return (byte[])[.. GossipWriter.Create(MessageKind.Data, ("UserMsgLen", data.Length)), .. data];
    }

    private static Data ReadData(ReadOnlyMemory<byte> message)
    {
        uint length = MessageBody.Read(message[1..], out int start).GetNumber("UserMsgLen");
        Assert.Equal((int)length, message.Length - 1 - start);
        return Data.Parser.ParseFrom(message.Span[(1 + start)..]);
    }

    /// <summary>Gets the networks that the member announces as its own.</summary>
    private static List<string> GetNetworks(IReadOnlyList<GossipOutput> outputs)
    {
        var networks = new List<string>();
        foreach (GossipOutput.SendPacket packet in outputs.OfType<GossipOutput.SendPacket>())
        {
            GossipReader.Read(packet.Message, 100_000, (kind, content) =>
            {
                if (
                    kind == MessageKind.Data
                    && Data.Parser.ParseFrom(content.Span) is { Kind: DataKind.Attachment } data
                    && AttachmentEvent.Parser.ParseFrom(data.Content) is { Member: "ours" } joined
                )
                {
                    networks.Add(joined.Network);
                }
            });
        }

        return networks;
    }

    private static List<EntryEvent> GetEntries(IReadOnlyList<GossipOutput> outputs)
    {
        var entries = new List<EntryEvent>();
        void Add(ReadOnlyMemory<byte> message)
        {
            Data data = Data.Parser.ParseFrom(message.Span);
            if (data.Kind == DataKind.Entry)
            {
                entries.Add(EntryEvent.Parser.ParseFrom(data.Content));
            }
            else if (data.Kind == DataKind.Batch)
            {
                foreach (Batch.Types.Item item in Batch.Parser.ParseFrom(data.Content).Items)
                {
                    Add(item.Data.Memory);
                }
            }
        }

        foreach (GossipOutput.SendPacket packet in outputs.OfType<GossipOutput.SendPacket>())
        {
            GossipReader.Read(packet.Message, 100_000, (kind, content) =>
            {
                if (kind == MessageKind.Data)
                {
                    Add(content);
                }
            });
        }

        return entries;
    }
}

// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager.Tests.Backup;

public sealed class BackupServiceTests
{
    private static readonly DateTimeOffset Then = new(2026, 1, 2, 3, 4, 5, TimeSpan.Zero);

    private static readonly BackupOptions Chunks = new() { MaxEntryBytes = 4096, MaxPartBytes = 1024 };

    [Fact]
    public async Task Restore_OfAnyStore_MakesEqualObjectsWithNewVersions() =>
        await Gen
            .ULong.Seeded()
            .SampleAsync(
                async seed =>
                {
                    await using BackupWorld from = await BackupWorld.StartAsync(
                        RandomStore.Cluster("old-one"),
                        RandomStore.Objects(seed),
                        at: Then
                    );
                    await using BackupWorld to = await BackupWorld.StartAsync(
                        RandomStore.Cluster("new"),
                        [],
                        seed % 2 == 0 ? Chunks : null
                    );

                    RestoreResponse done = await to.RestoreAsync(await from.SaveAsync());

                    Assert.Equal(RandomStore.Content(from.State), RandomStore.Content(to.State));
                    Assert.Equal(((ulong)RandomStore.Content(from.State).Count, 0UL, false), (done.Restored, done.Present, done.Resumed));
                    Assert.All(to.State.All<Service>(), s =>
                    {
                        Assert.Equal(s.Meta.Version, s.SpecVersion);
                        Assert.InRange(s.Meta.Version.Index, 2UL, to.State.Index);
                        Assert.True(s.PreviousSpecVersion is null || s.PreviousSpecVersion.Index < s.SpecVersion.Index);
                    });
                    Assert.Equal(0, to.State.Count<ClusterTask>());
                    Assert.Equal(["node-of-new"], to.State.All<Node>().Select(static n => n.Id));
                },
                iter: 30
            );

    [Fact]
    public async Task Restore_ThatLosesItsLeaderAnywhere_IsFinishedByDoingItAgain() =>
        await Gen
            .ULong.Seeded()
            .SampleAsync(
                async seed =>
                {
                    await using BackupWorld from = await BackupWorld.StartAsync(
                        RandomStore.Cluster("old-one"),
                        RandomStore.Objects(seed),
                        at: Then
                    );
                    await using BackupWorld to = await BackupWorld.StartAsync(
                        RandomStore.Cluster("new"),
                        [],
                        new BackupOptions { MaxEntryBytes = 2048, MaxPartBytes = 1024 },
                        faults: seed
                    );
                    List<BackupPart> parts = await from.SaveAsync();
                    for (bool done = false; !done; )
                    {
                        try
                        {
                            await to.RestoreAsync(parts);
                            done = true;
                        }
                        catch (SwarmException e) when (e.Code is SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown)
                        {
                            await to.WaitForLeadershipAsync();
                        }
                    }

                    Assert.Equal(RandomStore.Content(from.State), RandomStore.Content(to.State));
                    ClusterSpec settings = to.State.All<Cluster>().Single().Spec;
                    Assert.False(settings.Annotations.Labels.ContainsKey(ClusterStateLabels.UnfinishedRestoreLabel));
                    Assert.Equal(Duration.FromTimeSpan(TimeSpan.FromSeconds(8)), settings.Dispatcher.HeartbeatPeriod);
                },
                iter: 20
            );

    [Fact]
    public async Task Restore_IntoANewCluster_ReplacesItsDefaultNetworks()
    {
        static Network[] Defaults(string prefix)
        {
            var host = new Annotations { Name = "host", Labels = { [NetworkObjects.PredefinedLabel] = "true" } };
            var ingress = new Annotations { Name = "ingress" };
            return
            [
                new Network
                {
                    Id = prefix + "-ingress",
                    Spec = new NetworkSpec { Annotations = ingress, Ingress = true },
                },
                new Network
                {
                    Id = prefix + "-host",
                    Spec = new NetworkSpec { Annotations = host },
                },
            ];
        }

        var service = new Service
        {
            Id = "web",
            Spec = new ServiceSpec
            {
                Annotations = new Annotations { Name = "web" },
                Task = new TaskSpec { Networks = { new NetworkAttachmentConfig { Target = "old-host" } } },
            },
        };
        await using BackupWorld from = await BackupWorld.StartAsync(RandomStore.Cluster("old-one"), [.. Defaults("old"), service]);
        await using BackupWorld to = await BackupWorld.StartAsync(RandomStore.Cluster("new"), Defaults("new"));

        await to.RestoreAsync(await from.SaveAsync());

        Assert.Equal(["old-host", "old-ingress"], to.State.All<Network>().Select(static n => n.Id).Order(StringComparer.Ordinal));
        Assert.Equal("old-host", to.State.Get<Service>("web")!.Spec.Task.Networks[0].Target);
    }

    [Theory]
    [InlineData(TaskState.Complete, true)]
    [InlineData(TaskState.Running, false)]
    public async Task Restore_OfAJob_DoesNotRunItAgainAndKeepsItsResult(TaskState state, bool isComplete)
    {
        var job = new Service
        {
            Id = "import",
            Spec = new ServiceSpec
            {
                Annotations = new Annotations { Name = "import" },
                Task = new TaskSpec(),
                ReplicatedJob = new ReplicatedJob { TotalCompletions = 1 },
            },
        };
        job.JobStatus = BatchJobRuns.StartNext(job, new Google.Protobuf.WellKnownTypes.Timestamp { Seconds = 1 });
        Assert.Equal((1UL, true), (job.GetRun(), BatchJobRuns.HasStarted(job)));
        await using BackupWorld from = await BackupWorld.StartAsync(RandomStore.Cluster("old-one"), [job]);
        await from.Writer.SubmitAsync(
            "run",
            tx =>
                tx.Create(
                    new ClusterTask
                    {
                        Id = "task",
                        ServiceId = job.Id,
                        Spec = job.Spec.Task,
                        JobIteration = new ObjectVersion { Index = 1 },
                        DesiredState = TaskState.Complete,
                        Status = new ClusterTaskStatus { State = state },
                    }
                ),
            TestContext.Current.CancellationToken
        );
        await using BackupWorld to = await BackupWorld.StartAsync(RandomStore.Cluster("new"), []);
        await using BackupWorld next = await BackupWorld.StartAsync(RandomStore.Cluster("newer"), []);

        await to.RestoreAsync(await from.SaveAsync());
        await next.RestoreAsync(await to.SaveAsync());

        Assert.All([to, next], world =>
        {
            Service restored = world.State.Get<Service>("import")!;
            Assert.Equal((false, isComplete), (BatchJobRuns.HasStarted(restored), BatchJobRuns.HasCompletedBeforeBackup(restored)));
        });
    }

    [Fact]
    public async Task Restore_TakesTheSettings_AndLeavesTheIdentity()
    {
        await using BackupWorld from = await BackupWorld.StartAsync(RandomStore.Cluster("old-one", "team"), []);
        await using BackupWorld to = await BackupWorld.StartAsync(RandomStore.Cluster("new"), []);
        Cluster before = to.State.All<Cluster>().Single();

        await to.RestoreAsync(await from.SaveAsync());

        Cluster after = to.State.All<Cluster>().Single();
        ClusterSpec old = from.State.All<Cluster>().Single().Spec;
        Assert.Equal("new", after.Id);
        Assert.Equal(
            (before.RootCa, before.UnlockKeys, before.NetworkBootstrapKeys),
            (after.RootCa, after.UnlockKeys, after.NetworkBootstrapKeys)
        );
        Assert.Equal(
            (old.Dispatcher, old.Orchestration, "team"),
            (after.Spec.Dispatcher, after.Spec.Orchestration, after.Spec.Annotations.Labels["owner"])
        );
        Assert.Equal(
            (old.CaConfig.NodeCertExpiry, before.Spec.CaConfig.SigningCaKey),
            (after.Spec.CaConfig.NodeCertExpiry, after.Spec.CaConfig.SigningCaKey)
        );
        Assert.Equal(before.Spec.EncryptionConfig, after.Spec.EncryptionConfig);
        Assert.Equal(
            (old.Raft.SnapshotInterval, before.Spec.Raft.ElectionTick),
            (after.Spec.Raft.SnapshotInterval, after.Spec.Raft.ElectionTick)
        );
    }

    [Fact]
    public async Task Restore_ShortensTheValidityOfCertificates_StoresTheEndOfOlderOnes()
    {
        await using BackupWorld from = await BackupWorld.StartAsync(RandomStore.Cluster("new"), []);
        await using BackupWorld to = await BackupWorld.StartAsync(RandomStore.Cluster("old-one"), []);

        await to.RestoreAsync(await from.SaveAsync());

        Assert.Equal([CertificateBlacklist.EarlierValidityKey], to.State.All<Cluster>().Single().BlacklistedCertificates.Keys);
    }

    [Fact]
    public async Task Save_HoldsNoIdentityAndNoTasks()
    {
        await using BackupWorld from = await BackupWorld.StartAsync(RandomStore.Cluster("old-one"), RandomStore.Objects(5));

        List<BackupPart> parts = await from.SaveAsync();

        byte[] bytes = [.. parts.SelectMany(static p => p.ToByteArray())];
        Assert.All(RandomStore.Secrets, s => Assert.Equal(-1, bytes.AsSpan().IndexOf(System.Text.Encoding.UTF8.GetBytes(s))));
        Assert.NotEqual(-1, bytes.AsSpan().IndexOf("host-1"u8));
        Assert.Equal(-1, bytes.AsSpan().IndexOf("task-of-"u8));
        Assert.Equal(
            ("old-one", "default", from.State.Index, "test 1.0"),
            (parts[0].Head.ClusterId, parts[0].Head.ClusterName, parts[0].Head.Index, parts[0].Head.Program)
        );
    }

    [Fact]
    public async Task Restore_IntoAClusterWithServices_IsRejected_ButForMerge()
    {
        Service other = new()
        {
            Id = "own",
            Spec = new ServiceSpec { Annotations = new Annotations { Name = "own" } },
        };
        await using BackupWorld from = await BackupWorld.StartAsync(RandomStore.Cluster("old-one"), RandomStore.Objects(5));
        await using BackupWorld to = await BackupWorld.StartAsync(RandomStore.Cluster("new"), [other]);
        List<BackupPart> parts = await from.SaveAsync();
        StoreView before = to.State;

        await RejectedAsync(to, parts, SwarmErrorCode.FailedPrecondition, "already has 1 service");
        Assert.Same(before, to.State);
        await to.RestoreAsync(parts, merge: true);

        Assert.Equal(RandomStore.Content(from.State).Count + 1, RandomStore.Content(to.State).Count);
        ClusterSpec settings = to.State.All<Cluster>().Single().Spec.Clone();
        Assert.True(settings.Annotations.Labels.Remove("swarm.restore.completed"));
        Assert.Equal(before.All<Cluster>().Single().Spec, settings);
    }

    [Theory]
    [InlineData("same")]
    [InlineData("other")]
    public async Task Restore_ClusterHasAnotherCertificateOfTheSameName_KeepsIt(string id)
    {
        static Secret Certificate(string id, string data) =>
            new()
            {
                Id = id,
                Internal = true,
                Spec = new SecretSpec
                {
                    Annotations = new Annotations { Name = "https:shop.example" },
                    Data = ByteString.CopyFromUtf8(data),
                },
            };
        Service shop = new()
        {
            Id = "shop",
            Spec = new ServiceSpec { Annotations = new Annotations { Name = "shop" } },
        };
        await using BackupWorld from = await BackupWorld.StartAsync(RandomStore.Cluster("old-one"), [Certificate("same", "old"), shop]);
        await using BackupWorld to = await BackupWorld.StartAsync(RandomStore.Cluster("new"), [Certificate(id, "renewed")]);

        RestoreResponse response = await to.RestoreAsync(await from.SaveAsync(), merge: true);

        Assert.Equal((1UL, 0UL, 1UL), (response.Restored, response.Present, response.Skipped));
        Assert.Contains("https:shop.example", Assert.Single(response.Differences), StringComparison.Ordinal);
        Assert.Equal("renewed", to.State.All<Secret>().Single().Spec.Data.ToStringUtf8());
    }

    [Fact]
    public async Task Restore_Twice_LeavesWhatIsThere()
    {
        await using BackupWorld from = await BackupWorld.StartAsync(RandomStore.Cluster("old-one"), RandomStore.Objects(5));
        await using BackupWorld to = await BackupWorld.StartAsync(RandomStore.Cluster("new"), []);
        List<BackupPart> parts = await from.SaveAsync();
        await to.RestoreAsync(parts);
        StoreView before = to.State;

        RestoreResponse again = await to.RestoreAsync(parts);

        Assert.Equal((0UL, (ulong)RandomStore.Content(from.State).Count), (again.Restored, again.Present));
        Assert.Same(before, to.State);
    }

    [Theory]
    [InlineData("same id", "id s1")]
    [InlineData("same name", "already exists")]
    public async Task Restore_OverAnObjectThatDiffers_ChangesNothing(string what, string message)
    {
        var secret = new Secret
        {
            Id = "s1",
            Spec = new SecretSpec
            {
                Annotations = new Annotations { Name = "pw" },
                Data = ByteString.CopyFromUtf8("old"),
            },
        };
        Secret own = what == "same id" ? secret.WithSpec(secret.Spec.WithData(ByteString.CopyFromUtf8("own"))) : secret.Clone();
        own.Id = what == "same id" ? "s1" : "s2";
        await using BackupWorld from = await BackupWorld.StartAsync(RandomStore.Cluster("old-one"), [secret, .. RandomStore.Objects(5)]);
        await using BackupWorld to = await BackupWorld.StartAsync(RandomStore.Cluster("new"), [own], Chunks);
        List<BackupPart> parts = await from.SaveAsync();
        StoreView before = to.State;

        await RejectedAsync(to, parts, SwarmErrorCode.FailedPrecondition, message);
        await RejectedAsync(to, parts, SwarmErrorCode.FailedPrecondition, message, merge: true);

        Assert.Same(before, to.State);
    }

    [Fact]
    public async Task Restore_ClusterHasTheHostNameAndPath_ChangesNothing()
    {
        await using BackupWorld from = await BackupWorld.StartAsync(
            RandomStore.Cluster("old-one"),
            [.. RandomStore.Objects(6), Published("shop", "/api")]
        );
        await using BackupWorld to = await BackupWorld.StartAsync(RandomStore.Cluster("new"), [Published("own", "/API/")], Chunks);
        StoreView before = to.State;

        await RejectedAsync(
            to,
            await from.SaveAsync(),
            SwarmErrorCode.FailedPrecondition,
            "shop in the backup conflicts with this cluster (service own is already published at shop.example/API",
            merge: true
        );

        Assert.Same(before, to.State);
    }

    [Fact]
    public async Task Restore_AddressIsSharedOnlyInTheBackup_AddsTheMissingService()
    {
        await using BackupWorld from = await BackupWorld.StartAsync(
            RandomStore.Cluster("old-one"),
            [Published("shop", "/api"), Published("twin", "/api")]
        );
        await using BackupWorld to = await BackupWorld.StartAsync(
            RandomStore.Cluster("new"),
            [Published("shop", "/api"), Published("own", "/other")]
        );

        RestoreResponse response = await to.RestoreAsync(await from.SaveAsync(), merge: true);

        Assert.Equal((1UL, 1UL), (response.Restored, response.Present));
    }

    [Fact]
    public async Task Restore_OfAnotherBackupThanTheOneBrokenOff_IsRejected()
    {
        Cluster marked = RandomStore.Cluster("new");
        marked.Spec.Annotations.Labels[ClusterStateLabels.UnfinishedRestoreLabel] = "another";
        await using BackupWorld from = await BackupWorld.StartAsync(RandomStore.Cluster("old-one"), RandomStore.Objects(5));
        await using BackupWorld to = await BackupWorld.StartAsync(marked, []);

        await RejectedAsync(to, await from.SaveAsync(), SwarmErrorCode.FailedPrecondition, "incomplete restore of another backup");
    }

    [Fact]
    public async Task Restore_IncompleteBackup_ChangesNothing()
    {
        await using BackupWorld from = await BackupWorld.StartAsync(
            RandomStore.Cluster("old-one"),
            RandomStore.Objects(6),
            new BackupOptions { MaxPartBytes = 1024 }
        );
        await using BackupWorld to = await BackupWorld.StartAsync(RandomStore.Cluster("new"), []);
        List<BackupPart> parts = await from.SaveAsync();
        Assert.True(parts.Count > 4);
        StoreView before = to.State;
        for (int i = 0; i < parts.Count; i++)
        {
            // Covers a truncated backup, a missing part, a duplicated part, and a part with a corrupt byte.
            await RejectedAsync(to, parts[..i], SwarmErrorCode.InvalidArgument, "incomplete or corrupt");
            await RejectedAsync(to, [.. parts[..i], .. parts[(i + 1)..]], SwarmErrorCode.InvalidArgument, "incomplete or corrupt");
            await RejectedAsync(to, [.. parts[..i], parts[i], .. parts[i..]], SwarmErrorCode.InvalidArgument, "incomplete or corrupt");
            BackupPart changed = parts[i].Clone();
            switch (changed.PartCase)
            {
                case BackupPart.PartOneofCase.Head:
                    changed.Head.Index++;
                    break;
                case BackupPart.PartOneofCase.Objects:
                    byte[] bytes = changed.Objects.ToByteArray();
                    bytes[^1] ^= 1;
                    changed.Objects = ByteString.CopyFrom(bytes);
                    break;
                default:
                    changed.End.Objects++;
                    break;
            }

            await RejectedAsync(to, [.. parts[..i], changed, .. parts[(i + 1)..]], SwarmErrorCode.InvalidArgument, "incomplete or corrupt");
        }

        Assert.Same(before, to.State);
    }

    [Fact]
    public async Task Restore_OfANewerContent_OrTooMuch_OrWithoutSettings_IsRejected()
    {
        await using BackupWorld from = await BackupWorld.StartAsync(RandomStore.Cluster("old-one"), RandomStore.Objects(6));
        await using BackupWorld to = await BackupWorld.StartAsync(
            RandomStore.Cluster("new"),
            [],
            new BackupOptions { MaxRestoreBytes = 1024 }
        );
        List<BackupPart> parts = await from.SaveAsync();
        List<BackupPart> newer = [parts[0].Clone(), .. parts[1..]];
        newer[0].Head.ContentVersion = 3;
        List<BackupPart> older = [parts[0].Clone(), .. parts[1..]];
        older[0].Head.ContentVersion = 1;

        await RejectedAsync(to, newer, SwarmErrorCode.InvalidArgument, "content version is 3");
        await RejectedAsync(to, older, SwarmErrorCode.InvalidArgument, "content version is 1");
        await RejectedAsync(to, parts, SwarmErrorCode.ResourceExhausted, "1024 bytes");
        SwarmException none = await Assert.ThrowsAsync<SwarmException>(() =>
            to.SendAsync([.. parts.Select(static p => new RestoreRequest { Part = p })])
        );
        Assert.Equal(SwarmErrorCode.InvalidArgument, none.Code);
    }

    [Fact]
    public async Task Restore_OfAnObjectLargerThanAnEntry_ChangesNothing()
    {
        var large = new Config
        {
            Id = "c1",
            Spec = new ConfigSpec
            {
                Annotations = new Annotations { Name = "large" },
                Data = ByteString.CopyFrom(new byte[5000]),
            },
        };
        await using BackupWorld from = await BackupWorld.StartAsync(RandomStore.Cluster("old-one"), [.. RandomStore.Objects(6), large]);
        await using BackupWorld to = await BackupWorld.StartAsync(RandomStore.Cluster("new"), [], Chunks);
        StoreView before = to.State;

        await RejectedAsync(to, await from.SaveAsync(), SwarmErrorCode.ResourceExhausted, "config large (id c1)");

        Assert.Same(before, to.State);
    }

    [Fact]
    public async Task Save_WhileTheStoreChanges_IsOneState()
    {
        await using BackupWorld from = await BackupWorld.StartAsync(
            RandomStore.Cluster("old-one"),
            RandomStore.Objects(7),
            new BackupOptions { MaxPartBytes = 1024 }
        );
        IReadOnlyList<IMessage> before = RandomStore.Content(from.State);
        await using BackupWorld to = await BackupWorld.StartAsync(RandomStore.Cluster("new"), []);
        var parts = new ChangingStore(from);

        await from.Service.Save(new SaveRequest(), parts, BackupWorld.NewCall());
        await to.RestoreAsync(parts.Parts);

        Assert.Equal(
            before.Select(static o => ((IStoreObject)o).Id),
            RandomStore.Content(to.State).Select(static o => ((IStoreObject)o).Id)
        );
        Assert.NotEqual(before.Count, RandomStore.Content(from.State).Count);
    }

    [Fact]
    public void Options_OutOfRange_AreRejected()
    {
        Assert.Throws<ArgumentException>(new BackupOptions { MaxPartBytes = 1 }.Validate);
        Assert.Throws<ArgumentException>(new BackupOptions { MaxEntryBytes = 2 * 1024 * 1024 }.Validate);
        Assert.Throws<ArgumentException>(new BackupOptions { MaxRestoreBytes = 0 }.Validate);
    }

    private static Service Published(string name, string path) =>
        new()
        {
            Id = name,
            Spec = new ServiceSpec
            {
                Annotations = new Annotations
                {
                    Name = name,
                    Labels = { [GatewayLabels.Host] = "shop.example", [GatewayLabels.Path] = path },
                },
            },
        };

    private static async Task RejectedAsync(
        BackupWorld to,
        IEnumerable<BackupPart> parts,
        SwarmErrorCode code,
        string message,
        bool merge = false
    )
    {
        SwarmException rejection = await Assert.ThrowsAsync<SwarmException>(() => to.RestoreAsync(parts, merge));
        Assert.Contains(message, rejection.Message, StringComparison.Ordinal);
        Assert.Equal(code, rejection.Code);
    }

    // Removes a secret and adds another after each part.
    private sealed class ChangingStore(BackupWorld world) : Grpc.Core.IServerStreamWriter<BackupPart>
    {
        public List<BackupPart> Parts { get; } = [];

        public Grpc.Core.WriteOptions? WriteOptions { get; set; }

        public async Task WriteAsync(BackupPart message)
        {
            Parts.Add(message.Clone());
            await world.Writer.SubmitAsync(
                "change",
                tx =>
                {
                    foreach (Volume volume in tx.All<Volume>().Take(1).ToArray())
                    {
                        tx.Remove<Volume>(volume.Id);
                    }

                    tx.Create(
                        new Config
                        {
                            Id = "new-" + Parts.Count,
                            Spec = new ConfigSpec { Annotations = new Annotations { Name = "n" + Parts.Count } },
                        }
                    );
                    tx.Create(
                        new Config
                        {
                            Id = "newer-" + Parts.Count,
                            Spec = new ConfigSpec { Annotations = new Annotations { Name = "m" + Parts.Count } },
                        }
                    );
                },
                TestContext.Current.CancellationToken
            );
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Store;
using static Swarm.Api.WatchActionKind;

namespace Swarm.Manager.Tests.Watch;

public sealed class WatchServiceTests : IAsyncDisposable
{
    private const WatchActionKind All = WatchActionCreate | WatchActionUpdate | WatchActionRemove;

    private readonly FollowedLog _log = new();
    private readonly CancellationTokenSource _caller = CancellationTokenSource.CreateLinkedTokenSource(
        TestContext.Current.CancellationToken
    );
    private StoreWriter? _writer;
    private WatchService? _service;

    [Fact]
    public async Task Watch_OverAnyHistory_TellsEachChangeOnceAndInOrder_OrEnds() =>
        await Gen
            .ULong.Seeded()
            .SampleAsync(
                async seed =>
                {
                    var random = new SeededRandom(seed);
                    await using var one = new WatchServiceTests();
                    await one.StartAsync(new WatchOptions { MaxHistory = 8 });
                    var told = new List<(ulong Index, WatchActionKind Action, string Id)>();
                    var ids = new SortedSet<string>(StringComparer.Ordinal);
                    ulong lastSnapshot = 0;
                    var watches = new List<(ulong From, ulong Known, WatchStream Stream, Task Call)>();
                    for (int step = 0; step < 40; step++)
                    {
                        switch (random.NextUInt64() % 8)
                        {
                            case 0:
                                (WatchStream stream, Task call) = one.Watch(new WatchRequest());
                                await Task.WhenAny(stream.WaitUntilAsync(static m => m.Count > 0), call);
                                ulong from = stream.Messages[0].Version.Index;
                                Assert.Equal(one._log.Last, from);
                                watches.Add((from, from, stream, call));
                                break;
                            case 1:
                                ulong back = one._log.Last - Math.Min(one._log.Last, random.NextUInt64() % 14);
                                (stream, call) = one.Watch(new WatchRequest { ResumeFrom = new ObjectVersion { Index = back } });
                                await Task.WhenAny(stream.WaitUntilAsync(static m => m.Count > 0), call);
                                watches.Add((back, back, stream, call));
                                break;
                            case 2 when random.NextUInt64() % 3 == 0:
                                ids = ["s" + step];
                                one._log.Install(
                                    new StoreSnapshot { Configs = { Config("s" + step, "x") } },
                                    1 + (random.NextUInt64() % 3)
                                );
                                lastSnapshot = one._log.Last;
                                break;
                            default:
                                one._log.Commit([.. Change(random, ids, one._log.Last + 1, told)]);
                                break;
                        }

                        await one.WaitForHistoryAsync();
                    }

                    // Entries without changes produce no messages, so commit one more change that every watch receives.
                    one._log.Commit(Create(Config("last", "x")));
                    told.Add((one._log.Last, WatchActionCreate, "last"));
                    foreach ((ulong from, _, WatchStream stream, Task call) in watches)
                    {
                        bool ends = from < lastSnapshot;
                        if (ends)
                        {
                            Assert.Equal(SwarmErrorCode.Aborted, (await Assert.ThrowsAsync<SwarmException>(() => call)).Code);
                        }
                        else
                        {
                            await Task.WhenAny(stream.WaitUntilAsync(one._log.Last), call);
                            if (call.IsFaulted)
                            {
                                // A watch is rejected only if its version is older than the history. The rejection is immediate.
                                Assert.Empty(stream.Messages);
                                Assert.Equal(SwarmErrorCode.Aborted, (await Assert.ThrowsAsync<SwarmException>(() => call)).Code);
                                continue;
                            }
                        }

                        (ulong, WatchActionKind, string)[] got =
                        [
                            .. stream.Messages.SelectMany(static m =>
                                m.Events.Select(e => (m.Version.Index, e.Action, e.Object.Config.Id))
                            ),
                        ];
                        (ulong, WatchActionKind, string)[] want = [.. told.Where(t => t.Index > from).Take(got.Length)];
                        Assert.Equal(want, got);
                        Assert.True(ends || got[^1] == (one._log.Last, WatchActionCreate, "last"));
                    }
                },
                iter: 40
            );

    [Fact]
    public async Task Watch_ResumedFromBeforeASnapshot_IsAborted_AndFromAfterIt_Continues()
    {
        await StartAsync();
        _log.Commit(Create(Config("a", "x")));
        _log.Install(new StoreSnapshot { Configs = { Config("b", "x") } }, 5);
        ulong snapshot = _log.Last;
        await WaitForHistoryAsync();
        _log.Commit(Create(Config("c", "x")));
        await WaitForHistoryAsync();

        (_, Task before) = Watch(new WatchRequest { ResumeFrom = new ObjectVersion { Index = snapshot - 1 } });
        (WatchStream after, _) = Watch(new WatchRequest { ResumeFrom = new ObjectVersion { Index = snapshot } });

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => before);
        Assert.Equal(SwarmErrorCode.Aborted, error.Code);
        Assert.Contains("Read the objects again", error.Message, StringComparison.Ordinal);
        await after.WaitUntilAsync(_log.Last);
        Assert.Equal("c", Assert.Single(after.Messages[^1].Events).Object.Config.Id);
    }

    [Fact]
    public async Task Watch_ResumedBeforeTheMailboxOfTheServiceRanOnce_GetsTheMissedChanges()
    {
        _caller.CancelAfter(TestLimits.Hang);
        var busy = new ManualMailbox(TimeProvider.System);
        _writer = new StoreWriter(
            new StoreWriterOptions(),
            _log,
            [],
            new ThreadPoolMailboxFactory(TimeProvider.System).Create("store"),
            seed: 1
        );
        var service = new WatchService(_writer, busy);
        service.Start();
        _writer.Start();
        _log.Commit(Create(Config("a", "x")));
        using (FeedReader feed = _writer.Feed.Subscribe())
        {
            await Eventually.TrueAsync(() => feed.TryRead(out FeedItem? item) && item.Index == _log.Last);
        }

        busy.Pump();
        var stream = new WatchStream();
        Task call = service.Watch(new WatchRequest { ResumeFrom = new ObjectVersion() }, stream, new TestCallContext(_caller.Token));
        await await Task.WhenAny(stream.WaitUntilAsync(_log.Last), call);

        Assert.Equal("a", Assert.Single(stream.Messages[^1].Events).Object.Config.Id);
    }

    [Fact]
    public async Task Watch_TakenUpFromAVersionThisManagerHasNotReached_TellsWhatComesAfterIt()
    {
        // The leader has already reached this version.
        await StartAsync(read: static _ => Task.FromResult(StoreView.FromSnapshot(3, new StoreSnapshot())));
        _log.Commit(Create(Config("a", "x")));
        await WaitForHistoryAsync();
        (WatchStream stream, _) = Watch(new WatchRequest { ResumeFrom = new ObjectVersion { Index = 3 } });
        await stream.WaitUntilAsync(static m => m.Count > 0);

        foreach (string id in new[] { "b", "c", "d" })
        {
            _log.Commit(Create(Config(id, id)));
        }

        await stream.WaitUntilAsync(4);
        Assert.Equal("d", Assert.Single(stream.Messages.SelectMany(static m => m.Events)).Object.Config.Id);
    }

    [Fact]
    public async Task Watch_ResumedFromAVersionInTheFuture_IsAborted()
    {
        await StartAsync();
        _log.Commit(Create(Config("a", "x")));
        await WaitForHistoryAsync();

        (WatchStream stream, Task call) = Watch(new WatchRequest { ResumeFrom = new ObjectVersion { Index = _log.Last + 1000 } });

        Assert.Equal(SwarmErrorCode.Aborted, (await Assert.ThrowsAsync<SwarmException>(() => call)).Code);
        Assert.Empty(stream.Messages);
    }

    [Fact]
    public async Task Watch_ResumedFromAVersionThatTheMemoryCouldNotKeep_IsAborted()
    {
        await StartAsync(new WatchOptions { MaxHistoryBytes = 5_000 });
        for (int i = 0; i < 10; i++)
        {
            _log.Commit(Create(Config("c" + i, "n")));
        }

        await WaitForHistoryAsync();
        (WatchStream recent, _) = Watch(new WatchRequest { ResumeFrom = new ObjectVersion { Index = _log.Last - 2 } });
        (_, Task old) = Watch(new WatchRequest { ResumeFrom = new ObjectVersion { Index = _log.Last - 8 } });

        await recent.WaitUntilAsync(_log.Last);
        Assert.Equal(SwarmErrorCode.Aborted, (await Assert.ThrowsAsync<SwarmException>(() => old)).Code);
    }

    [Fact]
    public async Task Watch_WasResumed_KeepsNoOldStateInMemory()
    {
        await StartAsync(new WatchOptions { MaxHistory = 2 });
        _log.Commit(Create(Config("first", "first")));
        _log.Commit(Create(Config("missed", "missed")));
        await WaitForHistoryAsync();
        WeakReference state = ReferenceState();
        (WatchStream stream, _) = Watch(new WatchRequest { ResumeFrom = new ObjectVersion { Index = _log.Last - 1 } });
        await stream.WaitUntilAsync(_log.Last);

        for (int i = 0; i < 5; i++)
        {
            _log.Commit(Create(Config("c" + i, "n" + i)));
            await stream.WaitUntilAsync(_log.Last);
        }

        await WaitForHistoryAsync();
        await Eventually.TrueAsync("the state is collected", () =>
        {
            GC.Collect();
            return Task.FromResult(!state.IsAlive);
        });
    }

    [Fact]
    public async Task Watch_ResumedOverResourceChanges_GetsWhatALiveWatchGot_AndTheHistoryKeepsNoObjects()
    {
        await StartAsync();
        _log.Commit(
            new StoreAction
            {
                Action = StoreActionKind.StoreActionCreate,
                Extension = new()
                {
                    Id = "e",
                    Annotations = new() { Name = "page" },
                },
            }
        );
        await WaitForHistoryAsync();
        var request = new WatchRequest
        {
            IncludeOldObject = true,
            ResumeFrom = new ObjectVersion { Index = _log.Last },
        };
        (WatchStream live, _) = Watch(request);
        await live.WaitUntilAsync(static m => m.Count > 0);

        _log.Commit(Change(StoreActionKind.StoreActionCreate, "a", "1"), Change(StoreActionKind.StoreActionCreate, "b", "1"));
        _log.Commit(Change(StoreActionKind.StoreActionUpdate, "a", "2"), Change(StoreActionKind.StoreActionRemove, "b", "1"));
        await live.WaitUntilAsync(_log.Last);
        await WaitForHistoryAsync();
        (WatchStream resumed, _) = Watch(request);
        await resumed.WaitUntilAsync(_log.Last);

        WatchMessage.Types.Event[] events = [.. resumed.Messages.SelectMany(static m => m.Events)];
        Assert.Equal([WatchActionCreate, WatchActionCreate, WatchActionUpdate, WatchActionRemove], events.Select(static e => e.Action));
        Assert.Equal(live.Messages, resumed.Messages);
        Assert.NotSame(live.Messages[1].Events[0].Object.Resource, events[0].Object.Resource);

        static StoreAction Change(StoreActionKind action, string id, string value) =>
            new()
            {
                Action = action,
                Resource = new Resource
                {
                    Id = id,
                    Kind = "page",
                    Annotations = new() { Name = id },
                    Payload = new() { TypeUrl = "page", Value = ByteString.CopyFromUtf8(value) },
                },
            };
    }

    [Fact]
    public async Task FindState_AskedTooLate_KeepsEnoughStatesForTheNextRequest()
    {
        await StartAsync();

        ulong first = await CommitManyAsync("first");
        Assert.Null(await _service!.FindStateAsync(first, _caller.Token));
        ulong second = await CommitManyAsync("second");
        Assert.Equal(second, (await _service.FindStateAsync(second, _caller.Token))?.Index);

        // Returns the index of the first of 20 entries with 2,000 changes in all.
        async Task<ulong> CommitManyAsync(string name)
        {
            ulong start = _log.Last + 1;
            foreach (int[] entry in Enumerable.Range(0, 2_000).Chunk(100))
            {
                _log.Commit([.. entry.Select(i => Create(Config(name + i, name + i)))]);
            }

            await WaitForHistoryAsync();
            return start;
        }
    }

    [Fact]
    public async Task Watch_TooSlow_EndsAndSaysSo()
    {
        await StartAsync(new WatchOptions { MaxWaiting = 3 });
        (WatchStream stream, Task call) = Watch(new WatchRequest());
        await stream.WaitUntilAsync(static m => m.Count > 0);
        var gate = new TaskCompletionSource();
        stream.Gate = gate.Task;
        for (int i = 0; i < 6; i++)
        {
            _log.Commit(Create(Config("c" + i, "n" + i)));
        }

        await WaitForHistoryAsync();
        gate.SetResult();

        Assert.Equal(SwarmErrorCode.Aborted, (await Assert.ThrowsAsync<SwarmException>(() => call)).Code);
    }

    [Fact]
    public async Task Watch_OfOneKind_IsNotTooSlowForChangesOfOtherKinds()
    {
        await StartAsync(new WatchOptions { MaxWaiting = 3 });
        var secrets = new WatchRequest.Types.WatchEntry { Kind = "secret", Action = WatchActionKind.WatchActionCreate };
        (WatchStream stream, Task call) = Watch(new WatchRequest { Entries = { secrets } });
        await stream.WaitUntilAsync(static m => m.Count > 0);

        _log.Commit([.. Enumerable.Range(0, 6).Select(static i => Create(Config("c" + i, "n" + i)))]);
        var spec = new SecretSpec { Annotations = new Annotations { Name = "pw" } };
        var secret = new Secret { Id = "s", Spec = spec };
        _log.Commit(new StoreAction { Action = StoreActionKind.StoreActionCreate, Secret = secret });

        await Task.WhenAny(call, stream.WaitUntilAsync(_log.Last));
        Assert.False(call.IsCompleted);
    }

    [Fact]
    public async Task Watch_TellsOldObjects_AndNeitherKeysNorTheDataOfSecrets()
    {
        await StartAsync();
        (WatchStream stream, _) = Watch(new WatchRequest { IncludeOldObject = true });
        await stream.WaitUntilAsync(static m => m.Count > 0);
        var secret = new Secret
        {
            Id = "s",
            Spec = new SecretSpec
            {
                Annotations = new Annotations { Name = "pw" },
                Data = ByteString.CopyFromUtf8("hush"),
            },
        };
        var cluster = new Cluster
        {
            Id = "c",
            RootCa = new RootCA { CaKey = ByteString.CopyFromUtf8("hush") },
        };
        _log.Commit(
            new StoreAction { Action = StoreActionKind.StoreActionCreate, Secret = secret },
            new StoreAction { Action = StoreActionKind.StoreActionCreate, Cluster = cluster }
        );
        _log.Commit(new StoreAction { Action = StoreActionKind.StoreActionUpdate, Secret = secret.WithInternal(true) });
        await stream.WaitUntilAsync(2);

        Assert.Equal([2, 1], stream.Messages.Skip(1).Select(static m => m.Events.Count));
        WatchMessage.Types.Event update = stream.Messages[2].Events[0];
        Assert.Equal((WatchActionUpdate, true, false), (update.Action, update.Object.Secret.Internal, update.OldObject.Secret.Internal));
        Assert.All(stream.Messages, m => Assert.DoesNotContain("hush", m.ToByteString().ToStringUtf8(), StringComparison.Ordinal));
    }

    [Fact]
    public async Task Watch_OfALargeStep_IsSeveralMessages_OfWhichTheLastHasTheVersion()
    {
        await StartAsync(new WatchOptions { MaxMessageBytes = 1024 });
        _log.Commit(Create(Config("first", "f")));
        await WaitForHistoryAsync();
        (WatchStream stream, _) = Watch(new WatchRequest());
        await stream.WaitUntilAsync(static m => m.Count > 0);

        _log.Commit([.. Enumerable.Range(0, 9).Select(static i => Create(Config("c" + i, "n" + i, bytes: 300)))]);
        await stream.WaitUntilAsync(2);

        Assert.Equal([3, 3, 3], stream.Messages.Skip(1).Select(static m => m.Events.Count));
        Assert.Equal([1UL, 1, 2], stream.Messages.Skip(1).Select(static m => m.Version.Index));
    }

    public static TheoryData<string, WatchRequest.Types.WatchEntry, string> Filters =>
        new()
        {
            { "kind", Entry("service"), "s1 s2" },
            { "action", Entry("task", WatchActionRemove), "" },
            { "id", Entry("task", All, new SelectBy { Id = "t2" }), "t2" },
            { "id prefix", Entry("task", All, new SelectBy { IdPrefix = "t" }), "t1 t2" },
            { "name", Entry("service", All, new SelectBy { Name = "WEB" }), "s1" },
            { "name prefix", Entry("service", All, new SelectBy { NamePrefix = "d" }), "s2" },
            {
                "custom",
                Entry(
                    "service",
                    All,
                    new SelectBy
                    {
                        Custom = new SelectByCustom { Index = "tier", Value = "front" },
                    }
                ),
                "s1"
            },
            {
                "custom prefix",
                Entry(
                    "service",
                    All,
                    new SelectBy
                    {
                        CustomPrefix = new SelectByCustom { Index = "tier", Value = "b" },
                    }
                ),
                "s2"
            },
            { "service", Entry("task", All, new SelectBy { ServiceId = "s1" }), "t1" },
            { "node", Entry("task", All, new SelectBy { NodeId = "n1" }), "t1 t2" },
            {
                "slot",
                Entry(
                    "task",
                    All,
                    new SelectBy
                    {
                        Slot = new SelectBySlot { ServiceId = "s2", Slot = 4 },
                    }
                ),
                "t2"
            },
            { "desired", Entry("task", All, new SelectBy { DesiredState = TaskState.Running }), "t1" },
            { "role", Entry("node", All, new SelectBy { Role = NodeRole.Manager }), "n1" },
            { "membership", Entry("node", All, new SelectBy { Membership = NodeSpec.Types.Membership.Accepted }), "n1" },
            { "kind of resources", Entry("disk"), "r1" },
            { "all resources", Entry("resource"), "r1 r2" },
            { "resources by kind", Entry("resource", All, new SelectBy { Kind = "tape" }), "r2" },
            { "all filters must match", Entry("task", All, new SelectBy { NodeId = "n1" }, new SelectBy { ServiceId = "s2" }), "t2" },
        };

    [Theory]
    [MemberData(nameof(Filters))]
    public async Task Watch_WithAFilter_TellsWhatFits(string name, WatchRequest.Types.WatchEntry entry, string ids)
    {
        Assert.NotEmpty(name);
        await StartAsync();
        (WatchStream stream, _) = Watch(new WatchRequest { Entries = { entry, Entry("volume") } });
        await stream.WaitUntilAsync(static m => m.Count > 0);

        _log.Commit([
            .. Objects().Select(ToAction),
            new StoreAction
            {
                Action = StoreActionKind.StoreActionCreate,
                Volume = new Volume { Id = "end" },
            },
        ]);
        await stream.WaitUntilAsync(1);

        string[] told = [.. stream.Messages.SelectMany(static m => m.Events).Select(static e => Id(e.Object))];
        Assert.Equal(ids.Split(' ', StringSplitOptions.RemoveEmptyEntries).Append("end").Order(), told.Order());
    }

    [Fact]
    public async Task Watch_InvalidRequest_IsRejected()
    {
        await StartAsync(new WatchOptions { MaxWatches = 1 });
        await RejectedAsync(Entry(""), "kind");
        await RejectedAsync(Entry("task", 0), "must have an action");
        await RejectedAsync(Entry("task", (WatchActionKind)8), "must have an action");
        await RejectedAsync(Entry("service", All, new SelectBy { NodeId = "n" }), "by NodeId");
        await RejectedAsync(Entry("task", All, new SelectBy { ReferencedSecretId = "s" }), "by ReferencedSecretId");
        await RejectedAsync(Entry("task", All, new SelectBy()), "None");
        (WatchStream stream, Task first) = Watch(new WatchRequest());
        await stream.WaitUntilAsync(static m => m.Count > 0);
        (_, Task second) = Watch(new WatchRequest());
        Assert.Equal(SwarmErrorCode.ResourceExhausted, (await Assert.ThrowsAsync<SwarmException>(() => second)).Code);
        await _caller.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);

        async Task RejectedAsync(WatchRequest.Types.WatchEntry entry, string message)
        {
            (_, Task call) = Watch(new WatchRequest { Entries = { entry } });
            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => call);
            Assert.Equal(SwarmErrorCode.InvalidArgument, error.Code);
            Assert.Contains(message, error.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Watch_WhenTheManagerStops_SaysSo()
    {
        await StartAsync();
        (WatchStream stream, Task call) = Watch(new WatchRequest());
        await stream.WaitUntilAsync(static m => m.Count > 0);

        await _service!.DisposeAsync();

        Assert.Equal(SwarmErrorCode.Unavailable, (await Assert.ThrowsAsync<SwarmException>(() => call)).Code);
    }

    public async ValueTask DisposeAsync()
    {
        if (_writer is not null)
        {
            await _writer.DisposeAsync();
        }

        _caller.Dispose();
    }

    private static WatchRequest.Types.WatchEntry Entry(string kind, WatchActionKind action = All, params SelectBy[] filters) =>
        new()
        {
            Kind = kind,
            Action = action,
            Filters = { filters },
        };

    private static Config Config(string id, string name, int bytes = 0) =>
        new()
        {
            Id = id,
            Spec = new ConfigSpec
            {
                Annotations = new Annotations { Name = name + id },
                Data = ByteString.CopyFrom(new byte[bytes]),
            },
        };

    private static StoreAction Create(Config config) => new() { Action = StoreActionKind.StoreActionCreate, Config = config };

    private static List<StoreAction> Change(
        SeededRandom random,
        SortedSet<string> ids,
        ulong index,
        List<(ulong Index, WatchActionKind Action, string Id)> told
    )
    {
        var actions = new List<StoreAction>();
        for (ulong n = random.NextUInt64() % 4; n > 0; n--)
        {
            string id = "c" + (random.NextUInt64() % 6);
            bool isThere = ids.Contains(id);
            bool removes = isThere && random.NextUInt64() % 2 == 0;
            StoreActionKind kind;
            if (removes)
            {
                kind = StoreActionKind.StoreActionRemove;
            }
            else if (isThere)
            {
                kind = StoreActionKind.StoreActionUpdate;
            }
            else
            {
                kind = StoreActionKind.StoreActionCreate;
            }

            actions.Add(new StoreAction { Action = kind, Config = Config(id, "n") });
            WatchActionKind write = isThere ? WatchActionUpdate : WatchActionCreate;
            told.Add((index, removes ? WatchActionRemove : write, id));
            _ = removes ? ids.Remove(id) : ids.Add(id);
        }

        return actions;
    }

    private static IEnumerable<IStoreObject> Objects()
    {
        Annotations Named(string name, string tier) =>
            new()
            {
                Name = name,
                Indices =
                {
                    new IndexEntry { Key = "tier", Val = tier },
                },
            };
        yield return new Node
        {
            Id = "n1",
            Role = NodeRole.Manager,
            Spec = new NodeSpec { Membership = NodeSpec.Types.Membership.Accepted },
        };
        yield return new Node { Id = "n2" };
        yield return new Service
        {
            Id = "s1",
            Spec = new ServiceSpec { Annotations = Named("web", "front") },
        };
        yield return new Service
        {
            Id = "s2",
            Spec = new ServiceSpec { Annotations = Named("db", "back") },
        };
        yield return new ClusterTask
        {
            Id = "t1",
            ServiceId = "s1",
            NodeId = "n1",
            Slot = 3,
            DesiredState = TaskState.Running,
        };
        yield return new ClusterTask
        {
            Id = "t2",
            ServiceId = "s2",
            NodeId = "n1",
            Slot = 4,
            DesiredState = TaskState.Shutdown,
        };
        yield return new Api.Objects.Extension
        {
            Id = "e1",
            Annotations = new Annotations { Name = "disk" },
        };
        yield return new Api.Objects.Extension
        {
            Id = "e2",
            Annotations = new Annotations { Name = "tape" },
        };
        yield return new Resource
        {
            Id = "r1",
            Kind = "disk",
            Annotations = new Annotations { Name = "r1" },
        };
        yield return new Resource
        {
            Id = "r2",
            Kind = "tape",
            Annotations = new Annotations { Name = "r2" },
        };
    }

    private static StoreAction ToAction(IStoreObject o)
    {
        var action = new StoreAction { Action = StoreActionKind.StoreActionCreate };
        _ = o switch
        {
            Node x => (object)(action.Node = x),
            Service x => action.Service = x,
            ClusterTask x => action.Task = x,
            Api.Objects.Extension x => action.Extension = x,
            _ => action.Resource = (Resource)o,
        };
        return action;
    }

    private static string Id(Api.Objects.Object o) =>
        o.Node?.Id ?? o.Service?.Id ?? o.Task?.Id ?? o.Resource?.Id ?? o.Extension?.Id ?? o.Volume.Id;

    private async Task StartAsync(WatchOptions? options = null, Func<CancellationToken, Task<StoreView>>? read = null)
    {
        // Fail the test after this timeout if a watch does not send or complete as expected.
        _caller.CancelAfter(TestLimits.Hang);
        var mailbox = new ThreadPoolMailboxFactory(TimeProvider.System).Create("store");
        _writer = new StoreWriter(new StoreWriterOptions { DetectMutation = true }, _log, [], mailbox, seed: 1);
        _service = new WatchService(_writer, new ThreadPoolMailboxFactory(TimeProvider.System).Create("watch"), options, read);
        _service.Start();
        _writer.Start();
        await WaitForHistoryAsync();
    }

    private (WatchStream Stream, Task Call) Watch(WatchRequest request)
    {
        var stream = new WatchStream();
        return (stream, _service!.Watch(request, stream, new TestCallContext(_caller.Token)));
    }

    private WeakReference ReferenceState() => new(_writer!.Committed);

    // Waits until the writer has processed all entries, and the service has recorded them.
    private async Task WaitForHistoryAsync()
    {
        await _service!.WaitForHistoryAsync(_log.Last, _caller.Token);
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Google.Protobuf.WellKnownTypes;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Manager.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Rpc.Internal;
using Swarm.Store;
using Swarm.Testing;
using NodeState = Swarm.Api.NodeStatus.Types.State;
using Reachability = Swarm.Api.RaftMemberStatus.Types.Reachability;

namespace Swarm.Manager.Tests;

/// <summary>Tests that a single change costs the same in small and large clusters.</summary>
public sealed class FlatCostTests
{
    // Trees get deeper, so a write copies more of their nodes. A full list may also be resized in any step.
    private const int MaxByteFactor = 2;
    private const int ExtraBytes = 8_000;

    [Fact]
    [Slow]
    public void Step_InALargerCluster_ReadsAndAllocatesNoMore()
    {
        // The first run also pays for static initialization.
        Measure(nodes: 20);
        Dictionary<string, (long Reads, long Bytes)> small = Measure(nodes: 1_000);
        List<string> growing = [];
        for (int nodes = 10_000; nodes <= TestSeeds.Size(fast: 10_000, all: 100_000); nodes *= 10)
        {
            // Measure twice: .NET may allocate in any step, such as when other tests have emptied a shared array pool. Our own costs recur.
            Dictionary<string, (long Reads, long Bytes)> first = Measure(nodes);
            foreach ((string step, (long reads, long repeated)) in Measure(nodes))
            {
                long bytes = Math.Min(first[step].Bytes, repeated);
                string line = $"{step}: (reads, bytes) are {small[step]} with 1000 nodes, and {(reads, bytes)} with {nodes}";
                TestContext.Current.TestOutputHelper?.WriteLine(line);
                if (reads > small[step].Reads || bytes > (MaxByteFactor * small[step].Bytes) + ExtraBytes)
                {
                    growing.Add(line);
                }
            }
        }

        Assert.True(growing.Count == 0, string.Join('\n', growing));
    }

    [Theory]
    [InlineData(500)]
    [InlineData(1_000)]
    public async Task JobProgress_ManyTasksHaveCompleted_ReadsOnlyTheLastSlot(int started)
    {
        await using var world = new World();
        world.AddNodes(1);
        string id = world.CreateService(TestSpecs.ReplicatedBatchJob("job", completions: 1_000, concurrent: 100));
        while (world.View.Count<ClusterTask>() < started)
        {
            world.Do(static tx =>
            {
                foreach (ClusterTask task in tx.All<ClusterTask>().Where(static t => t.ObservedState() == TaskState.Assigned))
                {
                    tx.Update(task.WithStatus(new ClusterTaskStatus { State = TaskState.Complete, Timestamp = tx.Now }));
                }
            });
        }

        var reads = new ReadCounter();
        Assert.False(ServiceCompletion.HasRunFinished(world.Service(id), new CountingReader(world.View, reads)));
        Assert.InRange(reads.Count, 1, 4);
    }

    [Fact]
    public void Reason_NodeChangesInALargeCluster_FollowsWithoutAnotherChange()
    {
        using var c = new LargeCluster(nodes: 200);
        c.Step("a task waits", Create("waiting", TestSpecs.Replicated("waiting", 1, static s => s.Constrain("node.labels.zone==none"))));
        c.Step("a node is paused", static tx =>
            Change<Node>(tx, "n0000003", static n => n.WithSpec(n.Spec.WithAvailability(NodeSpec.Types.Availability.Pause)))
        );

        Assert.Contains("on 199 nodes", Assert.Single(c.State.TasksByService("waiting")).Status.Err, StringComparison.Ordinal);
    }

    private static Dictionary<string, (long Reads, long Bytes)> Measure(int nodes)
    {
        // This ID sorts last, so a scan of all nodes cannot exit early.
        const string Late = "zzzzzzzz";
        using var c = new LargeCluster(nodes);
        c.Step("a node joins", static tx => tx.Create(TestObjects.Node(Late)));
        c.Step("a node connects", Report(Late, NodeState.Ready, c.Describe("late")));
        c.Step("a node opens its streams", () => c.OpenStreams(Late));
        c.Step("a node reports a task that stops", () => c.Networks.SetStopping("n0000001", ["t0000001"], c.Now));
        c.Step("a Docker Engine looks for others", () =>
            Assert.Equal(IntroductionResult.Accepted, c.Introduction.Open(IPAddress.Parse("10.0.0.1"), out _))
        );
        c.Step("a node gets the name of another node", Report(Late, NodeState.Ready, c.Describe("n0000007")));
        Assert.NotEmpty(c.State.Get<Node>(Late)!.GetHostnameProblem());
        c.Step("a node gets a free name", Report(Late, NodeState.Ready, c.Describe("free")));
        c.Step("a node goes DOWN", Report("n0000002", NodeState.Down));
        c.Step("a node returns", Report("n0000002", NodeState.Ready, c.Describe("n0000002")));
        c.Step("a node is drained", static tx =>
            Change<Node>(tx, "n0000003", static n => n.WithSpec(n.Spec.WithAvailability(NodeSpec.Types.Availability.Drain)))
        );
        c.Step("a node is removed", tx => NodeCommands.Remove(tx, tx.Get<Node>("n0000004")!, force: true, c.Issuer, []));
        c.Step("a task of a large service fails", static tx =>
            Change<ClusterTask>(tx, "t0000005", t => t.WithStatus(new ClusterTaskStatus { State = TaskState.Failed, Timestamp = tx.Now }))
        );
        Assert.All<ulong>([3, 4, 5, 6], slot =>
            Assert.Single(c.State.TasksBySlot("large", slot), t => t.NodeId.Length > 0 && t.DesiredState == TaskState.Running)
        );
        Assert.Equal(2, c.State.TasksBySlot("large", 6).Count());

        c.Step("a secret is created", static tx => tx.Create(TestObjects.Secret("secret")));
        ServiceSpec spec = TestSpecs.Replicated("small", 1, static s =>
            s.Task.Container.Secrets.Add(new SecretReference { SecretId = "secret" })
        );
        c.Step("a service is created", Create("small", spec));
        c.Step("a secret changes", static tx =>
            Change<Secret>(tx, "secret", static s => s.WithSpec(TestObjects.Secret("secret", size: 4).Spec))
        );
        c.Step("a service is updated", tx =>
            Change<Service>(tx, "small", s => s.WithSpec(spec.WithImage("web:2")).WithSpecVersion(new ObjectVersion { Index = 2 }))
        );
        Assert.Single(c.State.TasksByService("small"), static t =>
            t.Spec.Container.Image == "web:2" && t.ObservedState() == TaskState.Running
        );
        c.Step("a service is removed", static tx => tx.Remove<Service>("small"));
        Assert.Empty(c.State.TasksByService("small"));
        c.Step("time passes", static () => { });
        MeasureDispatcher(c);

        c.EndRootChange();
        c.Step("a node goes DOWN after a change of the root", Report("n0000006", NodeState.Down));

        // The first decision lists the nodes that have not reported their connections.
        const string FirstDecision = "a service starts to scale";
        c.Step(
            FirstDecision,
            Create("scaled", TestSpecs.Replicated("scaled", 0, static s => s.Annotations.Labels[ScalingSettings.ReplicasLabel] = "0..1"))
        );
        c.Steps.Remove(FirstDecision);
        c.Step("a node goes DOWN while a service scales to zero", Report("n0000008", NodeState.Down));

        c.Step("a manager is not reachable", () => c.SetLastManager(Reachability.Unreachable));
        c.Step("a manager goes DOWN", Report("manager2", NodeState.Down));
        c.Step("a node in another zone appears while a manager is away", static tx =>
            Change<Node>(tx, "n0000011", static n =>
                n.WithSpec(n.Spec.WithAnnotations(new Annotations { Labels = { ["zone"] = "other" } }))
            )
        );
        c.Step("a manager returns, and a node waits to replace a manager", () => c.SetLastManager(Reachability.Reachable));
        Assert.NotNull(c.Keeper.NextTimer);
        return c.Steps;
    }

    // The other steps also deliver their node and task changes to the dispatcher.
    private static void MeasureDispatcher(LargeCluster c)
    {
        const string Own = "n0000009";
        const string Moved = "n0000010";
        DispatcherMachine machine = c.Dispatcher;
        string session = "";
        c.Step("a node opens a new session", () => session = c.OpenSession(Own, "10.7.7.1"));
        Assert.Equal("10.7.7.1", c.State.Get<Node>(Own)!.Status.Addr);
        c.Step("a node sends a heartbeat", () => machine.OnHeartbeat(Own, session, c.Now));
        c.Step("a node reports a status", () => machine.OnStatuses(
                1,
                Own,
                session,
                [
                    new()
                    {
                        TaskId = "t0000009",
                        Status = new ClusterTaskStatus { State = TaskState.Running, Message = "new" },
                    },
                ],
                c.Now
            ));
        Assert.Equal("new", c.State.Get<ClusterTask>("t0000009")!.Status.Message);

        long link = c.NextStream();
        var change = new ServedNodeChange
        {
            NodeId = Moved,
            Phase = ServedNodeChange.Types.Phase.Connected,
            IsNew = true,
            Status = new NodeStatus { State = NodeState.Ready, Addr = "10.7.7.2" },
        };
        c.Step("a follower opens its link", () => machine.OpenLink(link, "manager1", c.Now));
        c.Step("a follower reports a node", () =>
            machine.OnReport(link, new ServedNodeChanges { Changes = { change } }, c.State.Index, c.Now)
        );
        Assert.Equal("10.7.7.2", c.State.Get<Node>(Moved)!.Status.Addr);
        c.Step("a follower reports nothing", () => machine.OnReport(link, new ServedNodeChanges(), c.State.Index, c.Now));

        // Only this node gets the short period. Periods grow with the cluster, but this timer fires within the first second at every size.
        c.Step("the heartbeat period changes", static tx =>
            Change<Cluster>(tx, "cluster", static c => WithPeriod(c, TimeSpan.FromMilliseconds(1)))
        );
        c.Step("the timer for the heartbeats of a node expires", () => machine.OnHeartbeat(Own, session, c.Now));

        // The other nodes have not connected to this leader, which counts as a mass failure.
        Assert.Equal((NodeState.Disconnected, 1), (c.State.Get<Node>(Own)!.Status.State, machine.HeldNodes));
    }

    private static Cluster WithPeriod(Cluster cluster, TimeSpan period) =>
        cluster.WithSpec(cluster.Spec.WithDispatcher(new DispatcherConfig { HeartbeatPeriod = Duration.FromTimeSpan(period) }));

    private static Action<IStoreTransaction> Create(string id, ServiceSpec spec) =>
        tx =>
            tx.Create(
                new Service
                {
                    Id = id,
                    SpecVersion = new ObjectVersion { Index = 1 },
                    Spec = spec,
                }
            );

    private static Action<IStoreTransaction> Report(string id, NodeState state, NodeDescription? description = null) =>
        new DispatcherCommand.WriteNodes([new DispatcherCommand.NodeWrite(id, state, "", null, description)]).Apply;

    private static void Change<T>(IStoreTransaction tx, string id, Func<T, T> change)
        where T : class, IStoreObject => tx.Update(change(tx.Get<T>(id)!));

    /// <summary>
    /// A leader with the standard controllers and its reactors' state machines. Each worker has one task, a root rotation is in progress,
    /// and the heartbeat period is longer than the test.
    /// </summary>
    private sealed class LargeCluster : IDisposable
    {
        private const string Manager = "manager0";

        // More streams would only slow the test down.
        private const int MaxNodesWithStreams = 10_000;

        private readonly FakeTimeProvider _time = new();
        private readonly ReadCounter _reads = new();
        private readonly EngineDescription _engine = new()
        {
            Labels = { [NodeProcesses.ManagerAddressLabel] = "10.9.9.9:1", [DockerWorkers.GossipLabel] = "true" },
        };
        private readonly ScaledServicesMachine _scaled = new();
        private readonly LogBrokerMachine _logs = new(new LogBrokerOptions(), new SeededIdGenerator(new SeededRandom(2)));
        private readonly RootRotationMachine _roots;
        private readonly ILeaderMachine[] _cores;
        private readonly ManualMailbox _mailbox;
        private readonly LocalProposer _log;
        private readonly StoreWriter _writer;
        private readonly FeedReader _changes;
        private readonly SimulatedAgents _agents;
        private long _streams;
        private string _lastSession = "";

        public LargeCluster(int nodes)
        {
            _mailbox = new ManualMailbox(_time);
            _log = new LocalProposer(_mailbox, 1);
            IReadOnlyList<Func<IController>> controllers = [.. OrchestrationControllers.Default().Select(CountReads)];
            _writer = new StoreWriter(
                new StoreWriterOptions(),
                _log,
                controllers,
                _mailbox,
                seed: 1,
                start: StoreView.FromObjects(1, CreateObjects(nodes))
            );
            _writer.Start();
            _mailbox.Pump();
            _changes = _writer.Feed.Subscribe(int.MaxValue);
            _changes.TryRead(out _);
            _agents = new SimulatedAgents(_writer.Feed, Run);

            SetLastManager(Reachability.Reachable);
            _roots = new RootRotationMachine(new CaOptions(), Issuer);
            _cores =
            [
                Dispatcher,
                Networks,
                _scaled,
                new UsageMachine(),
                _logs,
                _roots,
                Keeper,
                new RoleChangeMachine(TimeSpan.FromSeconds(1)),
                new ClusterVolumesMachine(),
                new ScalingMachine(Read),
            ];
            Array.ForEach(_cores, machine => machine.StartLeading(Read(), Now));
            Introduction.Reset(State.All<Node>());
            foreach (Node node in State.All<Node>().Take(MaxNodesWithStreams))
            {
                OpenStreams(node.Id);
                TakeOutputs();
            }

            Advance(seconds: 20);
        }

        public Dictionary<string, (long Reads, long Bytes)> Steps { get; } = [];

        public SimulatedCertificateIssuer Issuer { get; } = new(new SeededRandom(3));

        public NetworksMachine Networks { get; } = new(new NetworkStreamOptions());

        public ManagerCountMachine Keeper { get; } = new(wanted: 3, Manager);

        public DispatcherMachine Dispatcher { get; } =
            new(new DispatcherOptions(), Manager, new SeededRandom(4), new SeededIdGenerator(new SeededRandom(5)));

        public WorkerIntroduction Introduction { get; } = new(new WorkerIntroductionOptions(), seed: 1);

        public StoreView State => _writer.Committed;

        public DateTimeOffset Now => _time.GetUtcNow();

        public void Dispose()
        {
            _agents.Dispose();
            _changes.Dispose();
            _log.Dispose();
        }

        public NodeDescription Describe(string hostname) => new() { Hostname = hostname, Engine = _engine };

        public void Step(string name, Action<IStoreTransaction> command) => Step(name, () => Run(command));

        /// <summary>Measures some work, along with everything it triggers over the next few seconds.</summary>
        public void Step(string name, Action work)
        {
            long reads = _reads.Count;
            long bytes = GC.GetAllocatedBytesForCurrentThread();
            work();
            TakeOutputs();
            Advance(seconds: 7);
            Steps.Add(name, (_reads.Count - reads, GC.GetAllocatedBytesForCurrentThread() - bytes));
            Assert.Equal(0, _writer.Counters.Errors);
        }

        public long NextStream() => ++_streams;

        public void SetLastManager(Reachability last) =>
            Keeper.OnMembers(
                [
                    .. Enumerable
                        .Range(0, 3)
                        .Select(i => new ManagerMember($"manager{i}", $"10.8.8.{i}:4242", i == 0, i == 2 ? last : Reachability.Reachable)),
                ],
                Now
            );

        /// <summary>Opens a session and its assignment stream, and returns the session ID.</summary>
        public string OpenSession(string nodeId, string address)
        {
            Dispatcher.OpenSession(NextStream(), nodeId, "", null, address, Now);
            TakeOutputs();
            Dispatcher.OpenAssignments(NextStream(), nodeId, _lastSession, Now);
            return _lastSession;
        }

        public void OpenStreams(string nodeId)
        {
            OpenSession(nodeId, State.Get<Node>(nodeId)!.Status.Addr);
            Networks.Open(_streams, nodeId, Now);
            _scaled.Follow(_streams, nodeId);
            _logs.Listen(_streams, nodeId);
        }

        /// <summary>Keeps the previous root for nodes that do not trust the current one.</summary>
        public void EndRootChange()
        {
            Run(static tx =>
            {
                FormerRoots.Add(tx, tx.Get<Cluster>("cluster")!.RootCa.RootRotation.CaCert);
                Change<Cluster>(tx, "cluster", static c => c.WithRootCa(c.RootCa.WithRootRotation(null)));
                Change<Node>(tx, "n0000002", n => n.WithDescription(n.Description.WithTlsInfo(tx.Get<Node>(Manager)!.Description.TlsInfo)));
            });
        }

        private IEnumerable<IStoreObject> CreateObjects(int nodes)
        {
            var version = new ObjectVersion { Index = 1 };
            var meta = new Meta
            {
                Version = version,
                CreatedAt = Timestamp.FromDateTimeOffset(Now),
                UpdatedAt = Timestamp.FromDateTimeOffset(Now),
            };
            var root = new RootCA
            {
                CaCert = Issuer.CreateRoot(Now).CertificatePem,
                RootRotation = new RootRotation { CaCert = Issuer.CreateRoot(Now).CertificatePem },
            };
            yield return WithPeriod(TestObjects.Cluster(), TimeSpan.FromHours(1)).WithRootCa(root).WithMeta(meta);

            ServiceSpec spec = TestSpecs.Replicated("large", (ulong)nodes);
            yield return new Service
            {
                Id = "large",
                Meta = meta,
                Spec = spec,
                SpecVersion = version,
            };

            var tls = new NodeTLSInfo { TrustRoot = root.CaCert };
            var certificate = new Certificate();
            var worker = new NodeSpec();
            var running = new ClusterTaskStatus { State = TaskState.Running, Timestamp = meta.CreatedAt };
            Node CreateNode(string id, string address, NodeSpec nodeSpec) =>
                new()
                {
                    Id = id,
                    Meta = meta,
                    Spec = nodeSpec,
                    Role = nodeSpec.DesiredRole,
                    Certificate = certificate,
                    Description = new NodeDescription
                    {
                        Hostname = id,
                        Engine = _engine,
                        TlsInfo = tls,
                    },
                    Status = new NodeStatus { State = NodeState.Ready, Addr = address },
                };

            for (int i = 0; i < 3; i++)
            {
                yield return CreateNode(
                    $"manager{i}",
                    $"10.8.8.{i}",
                    new NodeSpec { DesiredRole = NodeRole.Manager, Availability = NodeSpec.Types.Availability.Pause }
                );
            }

            for (int i = 0; i < nodes; i++)
            {
                Node node = CreateNode($"n{i:D7}", $"10.{i >> 16}.{(i >> 8) & 255}.{i & 255}", worker);
                yield return node;
                yield return new ClusterTask
                {
                    Id = $"t{i:D7}",
                    Meta = meta,
                    ServiceId = "large",
                    Slot = (ulong)i + 1,
                    NodeId = node.Id,
                    Spec = spec.Task,
                    SpecVersion = version,
                    ServiceAnnotations = spec.Annotations,
                    DesiredState = TaskState.Running,
                    Status = running,
                };
            }
        }

        private Func<IController> CountReads(Func<IController> create) => () => new CountingController(create(), _reads);

        private CountingReader Read() => new(State, _reads);

        private void Run(Action<IStoreTransaction> command)
        {
            Task done = _writer.SubmitAsync("test", tx => command(new CountingTransaction(tx, _reads)));
            _mailbox.Pump();
            Assert.True(done.IsCompletedSuccessfully, done.Exception?.ToString());
            DeliverChanges();
        }

        private void Advance(int seconds)
        {
            for (int i = 0; i < seconds; i++)
            {
                _agents.Run();
                _time.Advance(TimeSpan.FromSeconds(1));
                _mailbox.Pump();
                DeliverChanges();
                foreach (ILeaderMachine machine in _cores.Where(c => c.NextTimer <= Now))
                {
                    machine.OnTimer(Now);
                }

                TakeOutputs();
            }
        }

        private void DeliverChanges()
        {
            while (_changes.TryRead(out FeedItem? item))
            {
                var view = new CountingReader(item.View, _reads);
                foreach (StoreChange change in item.Changes)
                {
                    Introduction.OnChanged(change);
                }

                foreach (ILeaderMachine machine in _cores)
                {
                    machine.OnChanges(view, item.Changes, Now);
                }

                TakeOutputs();
            }
        }

        private void TakeOutputs()
        {
            while (Dispatcher.Outputs.Take() is { Count: > 0 } outputs)
            {
                foreach (MachineOutput output in outputs)
                {
                    if (output is MachineOutput.Send send)
                    {
                        _lastSession = (send as MachineOutput.Send<SessionMessage>)?.Message.SessionId ?? _lastSession;
                        Dispatcher.OnDrained(send.Stream, Now);
                    }
                    else if (output is DispatcherOutput.Post post)
                    {
                        Run(post.Command.Apply);
                        Dispatcher.OnPosted(post.Id, null, Now);
                    }
                }
            }

            if (_roots.Outputs.Take().Count > 0)
            {
                _roots.OnWritten(isWritten: true, Now);
            }

            Array.ForEach(_cores, static machine => machine.Outputs.Clear());
        }
    }
}

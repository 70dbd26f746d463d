// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>
/// Runs full hosts in simulated time, all with the same application. An attacker calls the managers with a node's certificate, so these
/// tests don't rely on the node's own restraint.
/// </summary>
public sealed class ReservedNodeTests : IDisposable
{
    private const string Name = "untrusted";

    private static readonly ContainerSandboxBuilder Hostile = Sandbox.Image("box").OnReservedNodes(Name);
    private static readonly Marshaller<byte[]> Bytes = Marshallers.Create(static (byte[] value) => value, static value => value);

    private readonly ClaimWorld _world;
    private readonly Mailbox _attacker;
    private int _connections;

    public ReservedNodeTests()
        : this(seed: 1) { }

    private ReservedNodeTests(ulong seed)
    {
        _world = new ClaimWorld(seed);
        Action<ISwarmBuilder> work = _world.Application;
        _world.Application = node => work(node.UseFakeImage("box", static process => process.RunUntilKilledAsync()));
        _attacker = _world.Loop.AddHost("attacker").Create("calls");
    }

    private JoinTokens Tokens => _world.State.All<Cluster>().Single().RootCa.JoinTokens;

    private string ReservedToken => JoinToken.Parse(Tokens.Worker).ForReservedNodes(Name).Text;

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ManagerCount_NeedsTheReservedWorker_IsNotReached_AndHealthSaysWhy(bool usesPeers)
    {
        Action<SwarmNodeOptions> cluster = usesPeers ? Peers : ThreeManagers;
        SimulatedMachine first = Add(cluster, waits: !usesPeers);
        Action<SwarmNodeOptions> others = usesPeers ? cluster : cluster + JoinWith(Tokens.Worker);
        Add(others, waits: !usesPeers);
        SimulatedMachine reserved = Add(others + Reserve);
        _world.Await(first.Started);
        Sandbox lab = Open(Hostile);

        _world.RunFor(45);

        Assert.Equal(reserved.Node.NodeId, lab.NodeId);
        Assert.Equal([first.Node.NodeId], Managers());
        Assert.Equal(HealthStatus.Degraded, first.Health.Status);
        Assert.Contains("reserved nodes (1)", first.Health.Description, StringComparison.Ordinal);
        Assert.Equal(usesPeers, reserved.Health.Description!.Contains("SwarmNodeOptions.Secret", StringComparison.Ordinal));

        static void Peers(SwarmNodeOptions options)
        {
            options.Peers = ["10.0.0.1", "10.0.0.2", "10.0.0.3"];
            options.Secret = PeersTests.Secret;
        }
    }

    [Fact]
    public void EveryMethod_ExceptThoseForItsOwnTasks_IsDenied_ByTheLeaderAndByFollowers()
    {
        string[] open =
        [
            "CA/GetRootCACertificate",
            "NodeCA/",
            "Peer/Capabilities",
            "Dispatcher/",
            "Departure/",
            "DataInventory/CheckLeave",
            "LogBroker/",
            "ResourceAllocator/DetachNetwork",
            "ClusterAddresses/List",
            "ManagerLocator/Exchange",
            "Networks/Follow",
            "NodeStream/Follow",
            "Scaling/Follow",
            "Scaling/Report",
            "TaskStreams/Listen",
            "TaskStreams/Serve",
        ];
        _world.Start().TrustWorkers();
        SimulatedMachine reserved = Add(JoinWith(ReservedToken) + Reserve);
        Update(reserved, static spec => spec.Annotations.Labels[GatewayLabels.NodeLabel] = "true");
        var methods = new MethodList();
        _world.Leader.Node.Manager!.RemoteServices.ToList().ForEach(service => service.BindService(methods));
        IMethod[] closed = [.. methods.All.Where(m => !open.Any(name => m.FullName.Contains($".{name}", StringComparison.Ordinal)))];

        Assert.Contains(closed, static method => method.FullName == "/swarm.ext.v1.Claims/Renew");
        foreach (SimulatedMachine manager in _world.Machines.Take(2))
        {
            CallInvoker invoker = Connect(reserved, manager);
            Assert.All(closed, method =>
                Assert.Equal((method.FullName, StatusCode.PermissionDenied), (method.FullName, Call(invoker, method)))
            );
        }
    }

    [Fact]
    public void Application_OnAReservedNode_IsHealthy_ButGetsNoWorkAndNoLock()
    {
        _world.Start(hosts: 1);
        SimulatedMachine reserved = Add(JoinWith(ReservedToken) + Reserve);
        _world.RunFor(5);

        EnqueueWork("first");
        _world.RunFor(10);

        Assert.Equal(6, _world.Mails.Count);
        Assert.Equal(0, CountWork(reserved));
        Assert.Equal(HealthStatus.Healthy, reserved.Health.Status);
        Assert.Null(reserved.Node.FindFeatureStartProblem());
        Assert.Equal(SwarmErrorCode.PermissionDenied, _world.Fails(1, static c => c.Locks.TryAcquireAsync("lock")).Code);
    }

    [Fact]
    public void Join_WithWhatAReservedNodeHolds_NeverGivesAnUnreservedNode()
    {
        _world.Start(hosts: 1);
        Action<SwarmNodeOptions>[] attempts =
        [
            JoinWith(ReservedToken),
            JoinWith(ReservedToken) + (static options => options.Placement.ReservedFor = "other"),
            JoinWith(Tokens.Manager) + Reserve,
        ];

        Assert.All(attempts, join => Assert.Equal(SwarmErrorCode.PermissionDenied, Assert.Throws<SwarmException>(() => Add(join)).Code));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, Assert.Throws<SwarmException>(() => Add(Reserve)).Code);

        // The node is reserved from its first moment, before it has described itself.
        Add(JoinWith(ReservedToken) + Reserve, waits: false);
        _world.Until(() => _world.State.Count<Node>() == 2);
        Assert.Null(Assert.Single(_world.State.All<Node>(), static node => node.IsReservedWorker()).Description);
    }

    [Fact]
    public void Reservation_IsReportedAndThenWithdrawnByTheNode_StaysUntilAnOperatorRemovesIt()
    {
        _world.Start(hosts: 1);
        SimulatedMachine node = Add(JoinWith(Tokens.Worker));

        Restart(node, Reserve);
        Restart(node, static options => options.Placement.ReservedFor = "other");
        Restart(node, null);
        Assert.Equal(Name, ReservedNodes.Of(Stored(node)));

        Update(node, static spec => spec.Annotations.Labels.Remove(ReservedNodes.Label));
        EnqueueWork("released");
        _world.Until(() => CountWork(node) > 0);
    }

    [Fact]
    public void Manager_RestartsAsReserved_RunsNoHostileCodeUntilItIsDemoted()
    {
        _world.Start();
        SimulatedMachine manager = _world.Machines[2];
        Restart(manager, Reserve);

        Task<Sandbox> lab = _world.Begin(0, static c => c.Node.Client.Sandboxes.GetOrCreateAsync("lab", Hostile));
        _world.RunFor(3);
        Assert.Equal("", Assert.Single(_world.State.All<ClusterTask>()).NodeId);
        Assert.Contains("swarmctl node demote", manager.Health.Description, StringComparison.Ordinal);

        Update(manager, static spec => spec.DesiredRole = NodeRole.Worker);
        Assert.Equal(manager.Node.NodeId, _world.Await(lab).NodeId);
        _world.Until(() => manager.Directory.ManagerFiles.Count == 0);
    }

    [Fact]
    public void Worker_IsReservedLater_LosesItsWork_AndIsNotToldAboutItAgain()
    {
        _world.Start(hosts: 1);
        SimulatedMachine node = Add(JoinWith(Tokens.Worker));
        Sandbox trusted = Open(Sandbox.Image("box").Constraint("node.role==worker"));
        _world.Call(0, static c => c.Node.Client.Services.CreateAsync(ServiceBuilder.Global("web").Container(static c => c.Image("box"))));
        EnqueueWork("before");
        _world.Until(() => _world.Tenants.Any(run => run.Host == node) && node.Directory.Tasks.Tasks.Count == 2);

        Update(node, static spec => spec.Annotations.Labels[ReservedNodes.Label] = Name);
        int before = CountWork(node);
        EnqueueWork("after");
        _world.Until(() => _world.Mails.Count(static run => run.To.StartsWith("after", StringComparison.Ordinal)) == 6);
        _world.Until(() => _world.Tenants.Count(run => run.IsRunning && run.Host != node) == 12);

        Assert.Equal(before, CountWork(node));
        Assert.DoesNotContain(_world.Tenants, run => run.IsRunning && run.Host == node);
        Assert.DoesNotContain(node.Directory.Tasks.Tasks, static stored => stored.Task.ServiceId.Length > 0);
        Assert.DoesNotContain(_world.State.TasksByNode(trusted.NodeId), static task => task.HoldsResources());
    }

    [Fact]
    public void Node_IsReleased_StopsItsHostileSandbox()
    {
        _world.Start(hosts: 1);
        SimulatedMachine node = Add(JoinWith(ReservedToken) + Reserve);
        Open(Hostile);

        Update(node, static spec => spec.Annotations.Labels[ReservedNodes.Label] = "");

        _world.Until(() => !_world.State.All<ClusterTask>().Any(static task => task.HoldsResources()));
    }

    [Theory]
    [InlineData("stays", StatusCode.OK)]
    [InlineData("removed", StatusCode.PermissionDenied)]
    [InlineData("reserved", StatusCode.PermissionDenied)]
    public void KeyPoll_IsPending_GetsANewKeyOnlyIfTheWorkerStillMay(string change, StatusCode expected)
    {
        _world.Start();
        SimulatedMachine worker = Add(JoinWith(Tokens.Worker));
        var request = new ReadSharedDataRequest { KnownVersion = SharedObjects.GetKeys(_world.State).Version };
        Task<bool>[] polls =
        [
            .. _world
                .Machines.Take(2)
                .Select(manager => new SharedData.SharedDataClient(Connect(worker, manager)))
                .Select(client => _attacker.RunAsync(() => client.Read(request).ResponseStream.MoveNext(default))),
        ];
        _world.RunFor(1);

        if (change == "removed")
        {
            _world.Call(0, c =>
                new Control.ControlClient(c.Node.Client.Invoker)
                    .RemoveNodeAsync(new() { NodeId = worker.Node.NodeId, Force = true })
                    .ResponseAsync
            );
        }
        else if (change == "reserved")
        {
            Update(worker, static spec => spec.Annotations.Labels[ReservedNodes.Label] = Name);
        }

        var key = new AddSharedKeyRequest { Data = ByteString.CopyFromUtf8("<key/>") };
        _world.Call(0, c => new SharedKeys.SharedKeysClient(c.Node.Client.Invoker).AddAsync(key).ResponseAsync);

        Assert.All(polls, poll => Assert.Equal(expected, GetStatus(poll)));
    }

    [Fact]
    public void Keys_FromAManagerThatMissedTheJoin_AreNotGivenToTheReservedNode()
    {
        _world.Start();
        var key = new AddSharedKeyRequest { Data = ByteString.CopyFromUtf8("<key/>") };
        _world.Call(0, c => new SharedKeys.SharedKeysClient(c.Node.Client.Invoker).AddAsync(key).ResponseAsync);
        _world.TrustWorkers().RunFor(1);
        SimulatedMachine stale = _world.Machines[2];
        _world.Kill(stale, cutsPower: false);
        SimulatedMachine reserved = Add(JoinWith(ReservedToken) + Reserve);
        _world.Machines.Take(2).ToList().ForEach(manager => _world.Kill(manager));
        _world.Start(stale);
        _world.Until(() => stale.Node.Manager is not null);

        var client = new SharedData.SharedDataClient(Connect(reserved, stale));

        Assert.Equal(StatusCode.Unavailable, GetStatus(_attacker.RunAsync(() => client.Read(new()).ResponseStream.MoveNext(default))));
    }

    [Fact]
    public void Faults_AndANodeThatHidesItsReservation_NeverPromoteItOrGiveItWork() =>
        TestSeeds
            .Of(fast: 1, all: 40)
            .ForEach(static seed =>
            {
                using var test = new ReservedNodeTests(seed);
                test.RunFaults(new SeededRandom(seed));
            });

    private void RunFaults(SeededRandom random)
    {
        Add(ThreeManagers);
        Action<SwarmNodeOptions> worker = ThreeManagers + JoinWith(Tokens.Worker);
        SimulatedMachine reserved = Add(ThreeManagers + JoinWith(ReservedToken) + Reserve);
        Add(worker);
        Add(worker);
        _world.Until(() => _world.Machines.Count(static m => m.Node.Manager is not null) == 3);
        _world.RunFor(2);
        Open(Hostile);
        string id = reserved.Node.NodeId;
        for (int round = 0; round < 3; round++)
        {
            EnqueueWork($"round{round}");
            SimulatedMachine[] managers = [.. _world.Machines.Where(m => m != reserved)];
            SimulatedMachine lost = random.Next(2) == 0 ? _world.Leader : managers[random.Next(managers.Length)];
            if (random.Next(2) == 0)
            {
                _world.Kill(lost, silently: random.Next(2) == 0);
            }
            else
            {
                _world.Isolate(lost);
            }

            // The attacker drops the reservation, and offers to replace the lost manager as that manager's own machine.
            RunChecked(random.Next(5));
            _world.Kill(reserved);
            _world.Start(reserved, options =>
            {
                options.Hostname = lost.Name;
                options.Placement.EngineLabels[NodeProcesses.ManagerAddressLabel] = lost.Endpoint;
            });

            // The first round outlasts the delay after which a manager is replaced.
            RunChecked(round == 0 ? 330 : 30);
            _world.StopFaults();
            if (lost.IsOff)
            {
                _world.Start(lost, ThreeManagers);
            }

            RunChecked(20);
            Assert.Equal(3, Managers().Length);
        }

        Assert.Equal(18, _world.Mails.Select(static run => run.To).Distinct().Count());

        void RunChecked(int seconds)
        {
            for (int second = 0; second < seconds; second++)
            {
                _world.RunFor(1);
                Node? stored = _world.FindLeader()?.Node.Manager!.Writer.Committed.Get<Node>(id);
                Assert.True(stored is null || (stored.IsReservedWorker() && stored.Spec.DesiredRole == NodeRole.Worker), _world.History);
                Assert.Empty(reserved.Directory.ManagerFiles);
                Assert.Equal(0, CountWork(reserved));
            }
        }
    }

    private static void Reserve(SwarmNodeOptions options) => options.Placement.ReservedFor = Name;

    private static void ThreeManagers(SwarmNodeOptions options) => options.Cluster.Managers = 3;

    private Action<SwarmNodeOptions> JoinWith(string token)
    {
        string address = _world.Leader.Endpoint;
        return options =>
        {
            options.Cluster.JoinAddress = address;
            options.Cluster.JoinToken = token;
        };
    }

    private SimulatedMachine Add(Action<SwarmNodeOptions> configure, bool waits = true)
    {
        int number = _world.Machines.Count + 1;
        var machine = new SimulatedMachine($"host-{number}", number);
        _world.Start(machine, configure);
        _world.Machines.Add(machine);
        _world.Await(waits ? machine.Started : Task.CompletedTask);
        return machine;
    }

    private void Restart(SimulatedMachine machine, Action<SwarmNodeOptions>? configure)
    {
        _world.Stop(machine);
        _world.Start(machine, configure);
        _world.Await(machine.Started);
        _world.RunFor(3);
    }

    private Node Stored(SimulatedMachine machine) => _world.State.Get<Node>(machine.Node.NodeId)!;

    private string[] Managers() => [.. _world.State.All<Node>().Where(ManagerCandidates.IsManager).Select(static node => node.Id)];

    private void Update(SimulatedMachine machine, Action<NodeSpec> change) =>
        _world.Call(0, c => c.Node.Client.Nodes.UpdateAsync(machine.Node.NodeId, change));

    private Sandbox Open(SandboxBuilder sandbox) => _world.Call(0, c => c.Node.Client.Sandboxes.GetOrCreateAsync("lab", sandbox));

    private void EnqueueWork(string prefix)
    {
        for (int i = 0; i < 6; i++)
        {
            string key = $"{prefix}-{i}";
            _world.Enqueue(key);
            _world.Call(0, c => c.Keys.AddAsync(key));
        }
    }

    private int CountWork(SimulatedMachine machine) =>
        _world.Mails.Count(run => run.Host == machine) + _world.Tenants.Count(run => run.Host == machine);

    private CallInvoker Connect(SimulatedMachine stolenFrom, SimulatedMachine manager) =>
        _world
            .AddExternalHost($"attacker-{_connections++}", _attacker)
            .CreateConnector(RpcTrust.Mutual(new NodeCredentialsSource(stolenFrom.Directory.Identity.Load(null)!)))
            .Connect(manager.Endpoint, SwarmRoleNames.Manager)
            .Invoker;

    private StatusCode Call(CallInvoker invoker, IMethod method)
    {
        var raw = new Method<byte[], byte[]>(method.Type, method.ServiceName, method.Name, Bytes, Bytes);
        return GetStatus(_attacker.RunAsync(Begin));

        Task Begin() =>
            method.Type switch
            {
                MethodType.Unary => invoker.AsyncUnaryCall(raw, null, default, []).ResponseAsync,
                MethodType.ClientStreaming => invoker.AsyncClientStreamingCall(raw, null, default).ResponseAsync,
                MethodType.ServerStreaming => invoker.AsyncServerStreamingCall(raw, null, default, []).ResponseStream.MoveNext(default),
                _ => invoker.AsyncDuplexStreamingCall(raw, null, default).ResponseStream.MoveNext(default),
            };
    }

    private StatusCode GetStatus(Task call)
    {
        try
        {
            _world.Await(call);
            return StatusCode.OK;
        }
        catch (RpcException e)
        {
            return e.StatusCode;
        }
    }

    internal sealed class MethodList : ServiceBinderBase
    {
        public List<IMethod> All { get; } = [];

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, UnaryServerMethod<TIn, TOut>? handler) => All.Add(method);

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, ClientStreamingServerMethod<TIn, TOut>? handler) =>
            All.Add(method);

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, ServerStreamingServerMethod<TIn, TOut>? handler) =>
            All.Add(method);

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, DuplexStreamingServerMethod<TIn, TOut>? handler) =>
            All.Add(method);
    }
}

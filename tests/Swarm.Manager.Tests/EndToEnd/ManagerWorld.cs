// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Raft.Storage;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Manager.Tests.EndToEnd;

/// <summary>A manager with simulated time, an in-memory network and fake nodes.</summary>
internal sealed class ManagerWorld
{
    public const string Address = "10.0.0.1:4242";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly SimulatedHost _managerHost;
    private readonly SeededRandom _random;
    private readonly ListLogger _log = new();
    private readonly List<FakeNode> _fakes = [];
    private int _nodes;

    public ManagerWorld(
        ulong seed = 1,
        bool start = true,
        IReadOnlyList<ManagerFeature>? features = null,
        bool verifies = true,
        IVolumePlugins? volumePlugins = null
    )
    {
        Loop = new SimulationLoop(seed);
        _random = Loop.ForkRandom();
        Issuer = new RecordingIssuer(Loop.ForkRandom());
        Network = new InMemoryNetwork(new InMemoryNetworkOptions { Issuer = Issuer }, _log);
        _managerHost = Loop.AddHost("manager");
        var ids = new SeededIdGenerator(Loop.ForkRandom());
        Bootstrap = ClusterBootstrap.Create(Issuer, ids, _managerHost.Time);
        Mailbox = _managerHost.Create("rpc");
        var credentials = new NodeCredentialsSource(Bootstrap.Node);
        InMemoryHost host = Network.AddHost("10.0.0.1", Mailbox);
        var directory = new ManagerStateDirectory("/state", new SimulatedDisk(1));
        IRpcConnector connector = host.CreateConnector(RpcTrust.Mutual(credentials));
        var options = new SwarmManagerOptions
        {
            AdvertiseAddress = Address,
            EnabledFeatures = features,
            Store = new StoreWriterOptions { DetectMutation = verifies, VerifyEntries = verifies },
        };
        if (volumePlugins is not null)
        {
            options.UseVolumePlugins(volumePlugins);
        }

        Manager = new SwarmManager(
            options,
            ManagerConsensus.CreateCluster(directory, Bootstrap, Address, connector, _managerHost, seed),
            Bootstrap.Node.NodeId,
            Bootstrap,
            _managerHost,
            ids,
            Issuer,
            _random.NextUInt64()
        );

        var listen = new CallerRules { IsBlacklisted = Manager.IsBlacklisted, WorkerClientRole = Manager.GetWorkerClientRole };
        listen.Roles = Manager.GetAllowedCallers;
        host.Listen(Address, Manager.RemoteServices, credentials, Mailbox, listen);
        host.Listen("local", Manager.LocalServices, credentials, Mailbox, isLocal: true);
        Local = host.CreateConnector(RpcTrust.Unverified).Connect("local", SwarmRoleNames.Manager);
        if (start)
        {
            Loop.Run(Mailbox, () => Manager.StartAsync(), Limit);
        }
    }

    public SimulationLoop Loop { get; }

    public RecordingIssuer Issuer { get; }

    public InMemoryNetwork Network { get; }

    public ClusterBootstrap Bootstrap { get; }

    public SwarmManager Manager { get; }

    public Mailbox Mailbox { get; }

    public IRpcConnection Local { get; }

    public StoreView State => Manager.Writer.Committed;

    public Control.ControlClient Control => new(Local.Invoker);

    public void StepClock(TimeSpan step) => _managerHost.ClockOffset += step;

    public FakeNode AddNode()
    {
        int number = ++_nodes;
        string address = "10.0.1." + number;
        SimulatedHost host = Loop.AddHost(address);
        var node = new FakeNode(host, Network.AddHost(address, host.Create("node")), Issuer, "worker-" + number);
        _fakes.Add(node);
        return node;
    }

    public FakeNode JoinedNode(EngineDescription? engine = null)
    {
        FakeNode node = AddNode();
        node.Engine = engine;
        Do(node.Mailbox, () => node.JoinAsync(Bootstrap.WorkerToken.Text));
        node.Start();
        return node;
    }

    public void Do(Mailbox mailbox, Func<Task> work) => Loop.Run(mailbox, work, Limit);

    public T Ask<T>(Func<Task<T>> work) => Loop.Run(Mailbox, work, Limit);

    public void Until(Func<bool> condition, int seconds = 60) =>
        Assert.True(
            Loop.RunUntil(condition, TimeSpan.FromSeconds(seconds)),
            $"the condition is still false after {seconds} s: {Describe()}"
        );

    private string Describe() =>
        string.Join(
            "; ",
            State
                .All<Node>()
                .Select(node => $"{node.Id} {node.Status}")
                .Concat(
                    State.All<ClusterTask>().Select(task => $"task on '{task.NodeId}' has desired state {task.DesiredState}: {task.Status}")
                )
                .Concat(_fakes.Select(fake => $"{fake.Hostname} has {fake.Tasks.Count} tasks, last error {fake.LastError}"))
                .Concat(_log.Lines)
        );

    public Service CreateService(string name, ulong replicas, Action<ContainerSpec>? change = null)
    {
        var container = new ContainerSpec { Image = "nginx:1" };
        change?.Invoke(container);
        var request = new CreateServiceRequest
        {
            Spec = new ServiceSpec
            {
                Annotations = new Annotations { Name = name },
                Task = new TaskSpec { Container = container },
                Replicated = new ReplicatedService { Replicas = replicas },
            },
        };
        return Ask(async () => await Control.CreateServiceAsync(request)).Service;
    }

    public List<ClusterTask> Running(string serviceId) =>
        [.. State.TasksByService(serviceId).Where(task => task.ObservedState() == TaskState.Running)];
}

/// <summary>Records which root was used for each signature. The real issuer reloads the key for each new object.</summary>
internal sealed class RecordingIssuer(SeededRandom random) : SimulatedCertificateIssuer(random)
{
    public List<CertificateKeyPair> Roots { get; } = [];

    internal override ByteString Issue(
        CertificateKeyPair root,
        ByteString requestPem,
        CertificateSubject subject,
        DateTimeOffset notBefore,
        DateTimeOffset notAfter,
        ByteString? crossCertificatesPem = null
    )
    {
        Roots.Add(root);
        return base.Issue(root, requestPem, subject, notBefore, notAfter, crossCertificatesPem);
    }
}

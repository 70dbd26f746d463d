// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Swarm.Manager.Tests;

/// <summary>Members that run the real manager services on a single thread, with a simulated network and clock.</summary>
internal sealed class WireGroup
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(5);
    private readonly SimulatedCertificateIssuer _issuer = new(new SeededRandom(1));
    private readonly ClusterCa _ca;
    private readonly InMemoryNetwork _rpc;
    private readonly Action<RaftNodeOptions>? _configure;

    public WireGroup(ulong seed, int members, Action<RaftNodeOptions>? configure = null)
    {
        Loop = new SimulationLoop(seed);
        Network = new SimulatedNetwork(Loop);
        _configure = configure;
        _ca = ClusterCa.Create(_issuer, Loop.Now);
        _rpc = new InMemoryNetwork(new InMemoryNetworkOptions { Policy = Network, Issuer = _issuer });
        ConfChange[] first = [.. Enumerable.Range(1, members).Select(static id => new ConfChange(ConfChangeType.AddNode, (ulong)id))];
        for (ulong id = 1; id <= (ulong)members; id++)
        {
            Peers[id] = new RaftPeer(id, $"node{id}", $"host{id}:4242");
        }

        for (ulong id = 1; id <= (ulong)members; id++)
        {
            Add(id, MemoryStorage.Of(RaftInitialState.Bootstrap(first)));
        }
    }

    public SimulationLoop Loop { get; }

    public SimulatedNetwork Network { get; }

    public SortedDictionary<ulong, RaftPeer> Peers { get; } = [];

    public SortedSet<ulong> Removed { get; } = [];

    public SortedDictionary<ulong, Member> Members { get; } = [];

    public Member? LeaderOrNone => Members.Values.FirstOrDefault(static m => !m.Host.Crashed && m.Node.LeadingTerm > 0);

    public Member Add(ulong id, MemoryStorage storage)
    {
        Peers.TryAdd(id, new RaftPeer(id, $"node{id}", $"host{id}:4242"));
        var member = new Member(this, id, storage);
        Members[id] = member;
        return member;
    }

    public void Crash(ulong id)
    {
        Members[id].Host.Crash();
        _rpc.Crash($"host{id}");
    }

    public Member Elect()
    {
        Until(() => LeaderOrNone is not null);
        return LeaderOrNone!;
    }

    public void Until(Func<bool> so) =>
        Assert.True(
            Loop.RunUntil(so, Long),
            $"The condition is still false after {Long}: "
                + string.Join(
                    "; ",
                    Members.Values.Select(static m =>
                        $"{m.Id} term {m.Node.Term} leader {m.Node.Leader} "
                        + $"applied {m.Node.AppliedIndex} {string.Join(", ", m.Machine.Failures)}"
                    )
                )
        );

    public T Get<T>(Func<Task<T>> work) => Loop.Run(Loop.AddHost("test").Create("test"), work, Long);

    /// <summary>Adds a host that serves the given test services.</summary>
    public IRpcConnector AddHost(ulong id, params IReadOnlyList<ServerServiceDefinition> services)
    {
        SimulatedHost host = Loop.AddHost($"host{id}");
        Mailbox mailbox = host.Create("rpc");
        var credentials = new NodeCredentialsSource(Issue(id));
        InMemoryHost on = _rpc.AddHost($"host{id}", mailbox);
        on.Listen($"host{id}:4242", services, credentials, mailbox);
        return on.CreateConnector(RpcTrust.Mutual(credentials));
    }

    public NodeCredentials Issue(ulong id) => _ca.IssueCredentials($"node{id}", NodeRole.Manager, "c1", TimeSpan.FromDays(90), Loop.Now);

    internal sealed class Member : IRaftPeerResolver
    {
        private readonly WireGroup _group;

        public Member(WireGroup group, ulong id, MemoryStorage storage)
        {
            _group = group;
            Id = id;
            Storage = storage;
            Host = group.Loop.AddHost($"host{id}");
            Mailbox rpc = Host.Create("rpc");
            Disk = Host.Create("disk");
            var credentials = Credentials = new NodeCredentialsSource(group.Issue(id));
            InMemoryHost on = group._rpc.AddHost($"host{id}", rpc);
            Transport = new RaftTransport(this, on.CreateConnector(RpcTrust.Mutual(credentials)), rpc, Disk, logger: Log);
            var options = new RaftNodeOptions
            {
                Core =
                {
                    Id = id,
                    Seed = group.Loop.Seed,
                    ForwardProposals = false,
                },
            };
            group._configure?.Invoke(options);
            Node = new RaftNode(
                options,
                storage.Recover(),
                new RaftNodeDependencies
                {
                    Storage = storage,
                    StateMachine = Machine,
                    Transport = Transport,
                    Observer = Machine,
                    WorkQueues = new RaftWorkQueues(WorkQueue("decide"), WorkQueue("write"), WorkQueue("apply"), WorkQueue("snapshot")),
                    Time = Host.Time,
                }
            );
            Transport.Attach(Node);
            var receiver = new RaftReceiver(this, Transport, () => Node);
            on.Listen(
                $"host{id}:4242",
                [.. receiver.Bind(), Health.BindService(new WellService()), Api.Ext.Peer.BindService(new AbleService())],
                credentials,
                rpc
            );
            Node.Start();
        }

        public ulong Id { get; }

        public SimulatedHost Host { get; }

        public MemoryStorage Storage { get; }

        public ListMachine Machine { get; } = new();

        public RaftNode Node { get; }

        public RaftTransport Transport { get; }

        public Mailbox Disk { get; }

        public NodeCredentialsSource Credentials { get; }

        public SortedDictionary<ulong, RaftPeerKind> Kinds { get; } = [];

        public ErrorLog Log { get; } = new();

        public bool ToldItIsRemoved { get; private set; }

        public bool ToldItsNodeIsRemoved { get; private set; }

        public RaftPeer? Find(ulong id) => _group.Peers.GetValueOrDefault(id);

        public bool IsRemoved(ulong id) => _group.Removed.Contains(id);

        public void SetKind(ulong id, RaftPeerKind kind) => Kinds[id] = kind;

        public void ReportRemoved(ulong by, bool withNode)
        {
            ToldItIsRemoved = true;
            ToldItsNodeIsRemoved = withNode;
        }

        private IRaftWorkQueue WorkQueue(string name) => new MailboxWorkQueue(Host.Create(name));
    }

    internal sealed class ErrorLog : ILogger
    {
        public List<string> Lines { get; } = [];

        public List<string> Warnings { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => (logLevel == LogLevel.Warning ? Warnings : Lines).Add(formatter(state, exception));
    }

    internal sealed class WellService : Health.HealthBase
    {
        public override Task<HealthCheckResponse> Check(HealthCheckRequest request, ServerCallContext context) =>
            Task.FromResult(new HealthCheckResponse { Status = HealthCheckResponse.Types.ServingStatus.Serving });
    }

    internal sealed class AbleService : Api.Ext.Peer.PeerBase
    {
        public override Task<Api.Ext.CapabilitiesResponse> Capabilities(Api.Ext.CapabilitiesRequest request, ServerCallContext context) =>
            Task.FromResult(new Api.Ext.CapabilitiesResponse { Features = { RaftTransport.LinkFeature } });
    }

    private sealed class MailboxWorkQueue(Mailbox mailbox) : IRaftWorkQueue
    {
        public void Post(Action work) => mailbox.Post(work);
    }
}

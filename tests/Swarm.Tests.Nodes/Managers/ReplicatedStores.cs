// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Tests;

/// <summary>A group of Raft-replicated stores on simulated hosts.</summary>
internal sealed class ReplicatedStores
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(5);
    private readonly SimulatedCertificateIssuer _issuer = new(new SeededRandom(1));
    private readonly ClusterCa _ca;
    private readonly InMemoryNetwork _rpc;
    private readonly Action<RaftNodeOptions>? _configure;
    private readonly Func<Member, Func<CancellationToken, Task<StoreView>>> _reads;
    private readonly Func<Member, IEnumerable<ServerServiceDefinition>> _services;
    private readonly TimeSpan _validity;

    public ReplicatedStores(
        ulong seed,
        int members,
        Action<RaftNodeOptions>? configure = null,
        Func<Member, Func<CancellationToken, Task<StoreView>>>? reads = null,
        TimeSpan? validity = null,
        Func<Member, IEnumerable<ServerServiceDefinition>>? services = null
    )
    {
        _services = services ?? (static _ => []);
        _validity = validity ?? TimeSpan.FromDays(90);
        _reads = reads ?? (static member => member.Proposer.ReadAsync);
        Loop = new SimulationLoop(seed);
        Network = new SimulatedNetwork(Loop);
        _configure = configure;
        _ca = ClusterCa.Create(_issuer, Loop.Now);
        _rpc = new InMemoryNetwork(new InMemoryNetworkOptions { Policy = Network, Issuer = _issuer });
        ConfChange[] first = [.. Enumerable.Range(1, members).Select(static id => Adding((ulong)id))];
        for (ulong id = 1; id <= (ulong)members; id++)
        {
            Disks[id] = MemoryStorage.Of(RaftInitialState.Bootstrap(first));
            Start(id, first);
        }
    }

    public SimulationLoop Loop { get; }

    public SimulatedNetwork Network { get; }

    public SortedDictionary<ulong, MemoryStorage> Disks { get; } = [];

    public SortedDictionary<ulong, Member> Members { get; } = [];

    public Member? LeaderOrNone => Members.Values.FirstOrDefault(static m => !m.Host.Crashed && m.Writer.IsLeading);

    public static ConfChange Adding(ulong id) =>
        new(
            ConfChangeType.AddNode,
            id,
            new RaftMember
            {
                RaftId = id,
                NodeId = $"node{id}",
                Addr = $"host{id}:4242",
            }.ToByteArray()
        );

    /// <summary>Starts a member on a new host. Its node number is <c>node</c> if specified, and its Raft ID otherwise.</summary>
    public Member Start(ulong id, IEnumerable<ConfChange> known, ulong? node = null) =>
        Members[id] = new Member(
            this,
            id,
            node ?? id,
            Disks.TryGetValue(id, out MemoryStorage? disk) ? disk : Disks[id] = new MemoryStorage(),
            known
        );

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

    public void Until(Func<bool> condition) =>
        Assert.True(Loop.RunUntil(condition, Long), $"The condition is still false after {Long} of simulated time.");

    public Task Create(Member on, string name) => on.Work.RunAsync(() => on.Writer.SubmitAsync("create", tx => tx.Create(
                    new Secret
                    {
                        Id = tx.Ids.NewId(),
                        Spec = new SecretSpec { Annotations = new Annotations { Name = name } },
                    }
                )));

    /// <summary>Returns a manager's credentials for calling other managers.</summary>
    public RpcTrust TrustOf(ulong id) => RpcTrust.Mutual(new NodeCredentialsSource(Issue(id)));

    /// <summary>
    /// Issues a manager certificate. The minimum lifetime is one hour, so the certificate is backdated if it must expire sooner.
    /// </summary>
    public NodeCredentials Issue(ulong id, TimeSpan? left = null)
    {
        TimeSpan age = SwarmDefaults.MinNodeCertificateExpiry - (left ?? _validity);
        return _ca.IssueCredentials(
            $"node{id}",
            NodeRole.Manager,
            "c1",
            left ?? _validity,
            age > TimeSpan.Zero ? Loop.Now - age : Loop.Now
        );
    }

    public Api.RaftMembership.RaftMembershipClient MembershipClient(ulong from, ulong to)
    {
        Mailbox mailbox = Loop.AddHost($"client{from}").Create("rpc");
        return new(
            _rpc.AddHost($"client{from}", mailbox).CreateConnector(TrustOf(from)).Connect($"host{to}:4242", SwarmRoleNames.Manager).Invoker
        );
    }

    /// <summary>Creates a client on a separate host that calls a manager.</summary>
    public CallInvoker Client(string name, ulong to)
    {
        Mailbox mailbox = Loop.AddHost(name).Create("rpc");
        return _rpc.AddHost(name, mailbox).CreateConnector(TrustOf(99)).Connect($"host{to}:4242", SwarmRoleNames.Manager).Invoker;
    }

    /// <summary>Creates a connector for a node on a separate host.</summary>
    public IRpcConnector Connector(string host, ulong node, Mailbox mailbox) => _rpc.AddHost(host, mailbox).CreateConnector(TrustOf(node));

    /// <summary>Crashes the host of a node that is not a manager.</summary>
    public void Crash(SimulatedHost host)
    {
        host.Crash();
        _rpc.Crash(host.Name);
    }

    /// <summary>Creates node1 through node{count} with the manager role.</summary>
    public void AddNodes(Member leader, int count = 3)
    {
        Task done = leader.Work.RunAsync(() => leader.Writer.SubmitAsync("nodes", tx =>
            {
                for (int id = 1; id <= count; id++)
                {
                    tx.Create(
                        new Node
                        {
                            Id = $"node{id}",
                            Role = NodeRole.Manager,
                            Spec = new NodeSpec { DesiredRole = NodeRole.Manager, Annotations = new() },
                        }
                    );
                }
            }));
        Until(() => done.IsCompletedSuccessfully);
    }

    public T Get<T>(Func<Task<T>> work) => Loop.Run(Loop.AddHost("asker").Create("asker"), work, Long);

    internal sealed class Member
    {
        public Member(ReplicatedStores group, ulong id, ulong node, MemoryStorage disk, IEnumerable<ConfChange> known)
        {
            Host = group.Loop.AddHost($"host{id}");
            Work = Host.Create("test");
            Mailbox rpc = Host.Create("rpc");
            var credentials = new NodeCredentialsSource(group.Issue(node));
            Credentials = credentials;
            InMemoryHost on = group._rpc.AddHost($"host{id}", rpc);
            Table.Reset(known.Select(static c => RaftMember.Parser.ParseFrom(c.Context.Span)), []);
            var transport = new RaftTransport(Table, on.CreateConnector(RpcTrust.Mutual(credentials)), rpc, Host.Create("disk"));
            Table.Changed += (_, _) => transport.PeersChanged();
            var options = new RaftNodeOptions
            {
                Core =
                {
                    Id = id,
                    Seed = group.Loop.Seed + (ulong)group.Loop.Steps,
                    ForwardProposals = false,
                },
            };
            group._configure?.Invoke(options);
            Proposer = new RaftProposer(Table, group.Loop.ForkRandom().NextUInt64());
            Node = new RaftNode(
                options,
                disk.Recover(),
                new RaftNodeDependencies
                {
                    Storage = disk,
                    StateMachine = Proposer,
                    Transport = transport,
                    Observer = Proposer,
                    WorkQueues = MailboxWorkQueue.CreateAll(Host),
                    Time = Host.Time,
                }
            );
            transport.Attach(Node);
            Proposer.Attach(Node);
            Writer = new StoreWriter(
                new StoreWriterOptions(),
                Proposer,
                [static () => new ClaimController(new())],
                Host.Create("store"),
                group.Loop.Seed
            );
            FeatureContext jobs = JobFeatureContext.Create(Writer);
            var leases = new LeaseRenewals(jobs, Host.Create("leases"), Proposer.ConfirmLeadershipAsync, NullLogger.Instance);
            var claims = new ClaimService(jobs, leases, Host.Create("claims"), Proposer.ReadAsync, NullLogger.Instance);
            Group = new ManagerMembership(
                Writer,
                Node,
                Table,
                on.CreateConnector(RpcTrust.Mutual(credentials)),
                Host.Create("group"),
                group.Loop.ForkRandom().NextUInt64()
            );
            Roles = new RoleManager(Writer, Group, Table, Host.Create("roles"));
            Forwarding = new LeaderForwarding(
                new RaftLeaderResolver(Node, Table, Writer, Proposer),
                on.CreateConnector(RpcTrust.Mutual(credentials)),
                Host.Create("forwarding")
            )
            {
                GetPolicy = new FeatureRoles([.. SwarmManager.DefaultFeatures, new JobsFeature()]).GetPolicy,
            };
            Health.SetCheck(HealthService.Raft, () => Proposer.Failure is null);
            Health.SetCheck(HealthService.ControlApi, () => Forwarding.HasLeader);
            on.Listen(
                $"host{id}:4242",
                [
                    .. new RaftReceiver(Table, transport, () => Node).Bind(),
                    Forwarding.Wrap(RaftMembership.BindService(new RaftMembershipService(Group, Table))),
                    Forwarding.Wrap(Control.BindService(new ControlService(Writer, group._issuer, read: group._reads(this)))),
                    Api.Health.BindService(Health),
                    Forwarding.Wrap(Api.Ext.Claims.BindService(claims)),
                    Api.Ext.Peer.BindService(new PeerService("", [RaftTransport.LinkFeature])),
                    .. group._services(this).Select(Forwarding.Wrap),
                ],
                credentials,
                rpc,
                new CallerRules { Roles = new FeatureRoles([.. SwarmManager.DefaultFeatures, new JobsFeature()]).Of }
            );
            leases.Start();
            claims.Start();
            Writer.Start();
            Roles.Start();
        }

        public SimulatedHost Host { get; }

        public Mailbox Work { get; }

        public NodeCredentialsSource Credentials { get; }

        public RaftMemberTable Table { get; } = new();

        public RaftProposer Proposer { get; }

        public RaftNode Node { get; }

        public StoreWriter Writer { get; }

        public ManagerMembership Group { get; }

        public RoleManager Roles { get; }

        public LeaderForwarding Forwarding { get; }

        public HealthService Health { get; } = new();

        public IEnumerable<string> Names => Writer.Committed.All<Secret>().Select(static s => s.Spec.Annotations.Name);
    }
}

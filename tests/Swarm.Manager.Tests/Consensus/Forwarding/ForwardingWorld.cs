// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Swarm.Manager.Tests.Forwarding;

/// <summary>
/// Three managers that forward calls to the same service, <see cref="TalkService"/> by default. The test chooses the leader.
/// </summary>
internal sealed class ForwardingWorld
{
    private const AllowedCallers Everyone = AllowedCallers.Anyone | AllowedCallers.Client | AllowedCallers.ReadOnlyClient;
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(5);
    private readonly SimulatedCertificateIssuer _issuer = new(new SeededRandom(1));
    private readonly ClusterCa _ca;
    private readonly InMemoryNetwork _rpc;
    private readonly Mailbox _test;
    private int _clients;

    public ForwardingWorld(
        ulong seed = 1,
        Action<LeaderForwardingOptions>? configure = null,
        Func<int, ServerServiceDefinition>? bind = null
    )
    {
        Loop = new SimulationLoop(seed);
        Network = new SimulatedNetwork(Loop);
        _ca = ClusterCa.Create(_issuer, Loop.Now);
        _rpc = new InMemoryNetwork(new InMemoryNetworkOptions { Policy = Network, Issuer = _issuer });
        _test = Loop.AddHost("test").Create("test");
        Managers = [.. Enumerable.Range(0, 3).Select(i => new Manager(this, i, configure, bind))];
    }

    public SimulationLoop Loop { get; }

    public SimulatedNetwork Network { get; }

    public Manager[] Managers { get; }

    /// <summary>Notifies all managers of the leader.</summary>
    public void Lead(int leader, ulong term = 1)
    {
        for (int i = 0; i < 3; i++)
        {
            Managers[i].Directory.Set(i == leader ? new LeaderState(term) : Peer(leader));
        }
    }

    public void LeadNobody() => Array.ForEach(Managers, static m => m.Directory.Set(default));

    public static LeaderState Peer(int leader) => new(0, new ManagerPeer($"node{leader}", $"host{leader}:4242"));

    public void Crash(int manager)
    {
        Managers[manager].Host.Crash();
        _rpc.Crash($"host{manager}");
    }

    public RpcTrust Member(string node, NodeRole role) =>
        RpcTrust.Mutual(new NodeCredentialsSource(_ca.IssueCredentials(node, role, "c1", TimeSpan.FromDays(90), Loop.Now)));

    public RpcTrust Program(string client, bool isReadOnly) =>
        RpcTrust.Client(_ca.IssueClientCredentials(client, isReadOnly, "c1", TimeSpan.FromDays(90), Loop.Now));

    public RpcTrust Joiner() => RpcTrust.RootOnly(_ca.CertificatePem);

    public CallInvoker Client(int to, RpcTrust? trust = null)
    {
        string name = $"client{_clients++}";
        return _rpc.AddHost(name, Loop.AddHost(name).Create("rpc"))
            .CreateConnector(trust ?? Member("worker", NodeRole.Worker))
            .Connect($"host{to}:4242", SwarmRoleNames.Manager)
            .Invoker;
    }

    public void Until(Func<bool> so) =>
        Assert.True(Loop.RunUntil(so, Long), $"The condition is still false after {Long} of simulated time.");

    public Task<T> Start<T>(Func<Task<T>> work) => _test.RunAsync(work);

    public T Get<T>(Func<Task<T>> work) => Loop.Run(_test, work, Long);

    /// <summary>Returns the result of a task that must already be complete.</summary>
    public static T ResultOf<T>(Task<T> ended)
    {
        Assert.True(ended.IsCompleted, "The task is not complete.");
        return ended.GetAwaiter().GetResult();
    }

    public string Say(CallInvoker client, string words, CallOptions options = default) =>
        Get(async () => await client.AsyncUnaryCall(TalkService.Say, null, options, words));

    public RpcException Rejected(CallInvoker client, string words, CallOptions options = default) =>
        Get(() => Assert.ThrowsAsync<RpcException>(async () => await client.AsyncUnaryCall(TalkService.Say, null, options, words)));

    internal sealed class Manager
    {
        public Manager(
            ForwardingWorld world,
            int number,
            Action<LeaderForwardingOptions>? configure,
            Func<int, ServerServiceDefinition>? bind
        )
        {
            Host = world.Loop.AddHost($"host{number}");
            Mailbox rpc = Host.Create("rpc");
            var credentials = new NodeCredentialsSource(
                world._ca.IssueCredentials($"node{number}", NodeRole.Manager, "c1", TimeSpan.FromDays(90), world.Loop.Now)
            );
            InMemoryHost on = world._rpc.AddHost($"host{number}", rpc);
            Service = new TalkService(number, Host.Time);
            var options = new LeaderForwardingOptions();
            configure?.Invoke(options);
            Forwarding = new LeaderForwarding(
                Directory,
                on.CreateConnector(RpcTrust.Mutual(credentials)),
                Host.Create("forwarding"),
                options
            )
            {
                GetPolicy = static method =>
                    method == TalkService.GetWord.FullName ? new(AllowedCallers.Manager) { IsRead = true } : MethodPolicy.Of(method),
            };
            ServerServiceDefinition service = Forwarding.Wrap(bind?.Invoke(number) ?? Service.Bind());
            var remote = new CallerRules { Roles = _ => Allowed, IsBlacklisted = RemovedNodes.Contains };
            on.Listen($"host{number}:4242", [service], credentials, rpc, remote);
            on.Listen("local", [service], credentials, rpc, new CallerRules { Roles = static _ => Everyone }, isLocal: true);
            Local = on.CreateConnector(RpcTrust.Unverified).Connect("local", SwarmRoleNames.Manager).Invoker;
        }

        public SimulatedHost Host { get; }

        public AllowedCallers Allowed { get; set; } = Everyone;

        public HashSet<string> RemovedNodes { get; } = [];

        public FakeLeaderDirectory Directory { get; } = new();

        public LeaderForwarding Forwarding { get; }

        public TalkService Service { get; }

        public CallInvoker Local { get; }
    }
}

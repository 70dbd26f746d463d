// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests nodes with the same peers and the same secret, also with mistakes in their options.</summary>
public sealed class PeersTests : IAsyncDisposable
{
    internal const string Secret = "0123456789abcdef0123456789abcdef";
    private const string OtherSecret = "fedcba9876543210fedcba9876543210";

    private readonly NodeKit _kit = new();
    private readonly List<(SwarmNode Node, Task Start)> _started = [];
    private readonly ConcurrentQueue<(int From, string To)> _calls = new();
    private readonly ConcurrentQueue<string?> _activitiesOfCalls = new();
    private volatile IPAddress[] _dns = [];
    private volatile bool _isDivided;

    public async ValueTask DisposeAsync()
    {
        foreach ((SwarmNode node, _) in _started.AsEnumerable().Reverse())
        {
            await node.DisposeAsync();
        }

        _kit.Dispose();
    }

    [Fact]
    public async Task Loops_ThatBeginInTheStart_AddNoSpansToItsTrace()
    {
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == "Swarm.Hosting",
            Sample = static (ref options) =>
                options.Name == "swarm.node.start" ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
        };
        ActivitySource.AddActivityListener(listener);

        await OneClusterAsync(Start(1, Peers(2)), Start(2, Peers(2)));

        Assert.NotEmpty(_activitiesOfCalls);
        Assert.DoesNotContain("swarm.node.start", _activitiesOfCalls);
    }

    [Fact]
    public async Task Peers_HalfAreCutOff_NameTheMissingPeers_AndCreateOneClusterLater()
    {
        _isDivided = true;
        SwarmNode[] nodes = [Start(4, Peers(4)), Start(2, Peers(4)), Start(1, Peers(4)), Start(3, Peers(4))];

        await WaitsAsync(nodes[2], "missing peers: 10.0.0.3:4242, 10.0.0.4:4242.");
        await WaitsAsync(nodes[0], "missing peers: 10.0.0.1:4242, 10.0.0.2:4242.");
        HealthCheckResult health = SwarmNodeHealthCheck.Check(nodes[0].Status, HealthStatus.Unhealthy);
        Assert.Contains("missing peers: 10.0.0.1:4242, 10.0.0.2:4242.", health.Description, StringComparison.Ordinal);
        _isDivided = false;

        await OneClusterAsync(nodes);
        Assert.All(nodes, node => Assert.Equal("", node.Status.StateReason));
    }

    [Theory]
    [InlineData(OtherSecret, 2, "10.0.0.2:4242: it has another secret")]
    [InlineData(Secret, 3, "10.0.0.2:4242: it has other peers (10.0.0.1:4242, 10.0.0.2:4242, 10.0.0.3:4242)")]
    public async Task Peer_WithOtherOptions_IsNamed_AndJoinsAfterTheCorrection(string secret, int peers, string reason)
    {
        var identity = new InMemoryNodeIdentityStore();
        SwarmNode first = Start(1, Peers(2));
        SwarmNode wrong = Start(2, Peers(peers), identity, secret);

        await WaitsAsync(first, reason);
        await _kit.LineAsync("Warning: the node cannot enter its cluster, and tries again: missing peers: 10.0.0.2:4242.");
        await wrong.StopAsync();

        await OneClusterAsync(first, Start(2, Peers(2), identity));
    }

    [Theory]
    [InlineData("production", false)]
    [InlineData("", true)]
    public async Task Peer_OfAClusterWithAnotherName_DoesNotJoin_ExceptWhileTheClusterGetsItsFirstName(string name, bool joins)
    {
        SwarmNode first = Start(1, Peers(2), configure: options => options.Cluster.Name = name);
        SwarmNode second = Start(2, Peers(2), configure: options => options.Cluster.Name = name);
        await OneClusterAsync(first, second);

        SwarmNode other = Start(3, Peers(3), configure: static options => options.Cluster.Name = "staging");
        await WaitsAsync(other, "10.0.0.1:4242: it has another secret, or another cluster name");
        await other.StopAsync();
        other = Start(3, Peers(3), configure: static options =>
            (options.Cluster.Name, options.Cluster.PreviousSecret) = ("staging", Secret)
        );

        await (joins ? OneClusterAsync(first, other) : WaitsAsync(other, "another cluster name"));
    }

    [Fact]
    public async Task DnsName_WithTooFewAddresses_Waits_AndCreatesOneClusterWithThree()
    {
        SwarmNode first = Start(1, ["app"]);
        await WaitsAsync(first, "the DNS name app has no address");
        _dns = [IPAddress.Parse("10.0.0.2"), IPAddress.Parse("10.0.0.1")];
        SwarmNode second = Start(2, ["app"]);
        await WaitsAsync(first, "a new cluster needs 3 addresses of the DNS name app, but it has 2");

        _dns = [.. _dns, IPAddress.Parse("10.0.0.3")];

        await OneClusterAsync(first, second, Start(3, ["app"]));
    }

    [Fact]
    public async Task Worker_ConnectsFromAnotherAddress_AdvertisesItsEntry()
    {
        SwarmNode first = Start(1, Peers(2)),
            worker = Start(2, Peers(2));
        await OneClusterAsync(first, worker);
        Node Stored() => first.Manager!.Writer.Committed.Get<Node>(worker.NodeId)!;

        await _kit.AdvanceUntilAsync(Eventually.TrueAsync(() => Stored().Description is not null));

        Assert.NotEqual("10.0.0.2", Stored().Status.Addr);
        Assert.Equal("10.0.0.2", AdvertisedAddress.Get(Stored()));
    }

    [Fact]
    public async Task Node_NotAmongItsPeers_FailsAfterItsTimeLimit()
    {
        SwarmNode node = Start(3, Peers(2), configure: static o => o.Cluster.Timeout = TimeSpan.FromSeconds(3));

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => _kit.AdvanceUntilAsync(StartOf(node)));

        Assert.Contains(
            "waited 3 s for its cluster: none of the peers 10.0.0.1:4242, 10.0.0.2:4242 is this machine",
            e.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task OnlyManager_LostItsDirectory_CreatesNoSecondCluster()
    {
        SwarmNode first = Start(1, Peers(2));
        await OneClusterAsync(first, Start(2, Peers(2)));
        await first.StopAsync();

        SwarmNode again = Start(1, Peers(2), configure: static o => o.Cluster.Timeout = TimeSpan.FromSeconds(10));

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => _kit.AdvanceUntilAsync(StartOf(again)));
        Assert.Contains("missing peers: 10.0.0.2:4242.", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Worker_WithPeers_LosesItsAccess_IfTheClusterAllowsWorkersNothing()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        SwarmNode first = Start(1, Peers(2)),
            worker = Start(2, Peers(2));
        await OneClusterAsync(first, worker);
        await _kit.AdvanceUntilAsync(
            Eventually.TrueAsync(() => worker.Status.IsReady, () => worker.Status.SessionProblem, "the worker is ready")
        );
        await _kit.AdvanceUntilAsync(ReadAsync());

        await _kit.AdvanceUntilAsync(
            first.Client.Clusters.UpdateAsync(
                first.ClusterId,
                static spec => spec.Annotations.Labels[WorkerClients.Label] = WorkerClients.None,
                cancellationToken: cancel
            )
        );

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => _kit.AdvanceUntilAsync(ReadAsync()));
        Assert.Equal(SwarmErrorCode.PermissionDenied, e.Code);
        e = await Assert.ThrowsAsync<SwarmException>(() =>
            _kit.AdvanceUntilAsync(worker.Client.Configs.ShareAsync("changed", "{}", cancellationToken: cancel))
        );
        Assert.Equal(SwarmErrorCode.PermissionDenied, e.Code);

        Task ReadAsync() => worker.Client.Nodes.ListAsync(cancellationToken: cancel);
    }

    [Fact]
    public async Task Worker_LosesItsManager_DoesNotTakeOtherWorkersForManagers()
    {
        var identity = new InMemoryNodeIdentityStore();
        static void OneManager(SwarmNodeOptions options) => options.Cluster.Managers = 1;
        SwarmNode first = Start(1, Peers(3), configure: OneManager);
        SwarmNode worker = Start(2, Peers(3), identity, configure: OneManager);
        await OneClusterAsync(first, worker, Start(3, Peers(3), configure: OneManager));
        await _kit.AdvanceUntilAsync(
            Eventually.TrueAsync(() => worker.Status.IsReady, () => worker.Status.SessionProblem, "the worker is ready")
        );
        _calls.Clear();

        await first.StopAsync();
        await _kit.AdvanceUntilAsync(
            Eventually.TrueAsync(
                () => _calls.Count(static c => c == (2, "10.0.0.3:4242")) >= 2,
                () => string.Join(", ", _calls),
                "the worker has asked its peers twice"
            )
        );

        Assert.Equal(["10.0.0.1:4242"], identity.LoadManagers());
    }

    [Fact]
    public async Task Machine_RanAlone_GetsPeers_ThenANewSecretAndOneMoreMachine()
    {
        var identity = new InMemoryNodeIdentityStore();
        SwarmNode alone = Start(1, [], identity);
        await StartOf(alone);
        await alone.StopAsync();
        SwarmNode withPeers = Start(1, Peers(2), identity);
        await OneClusterAsync(alone, withPeers, Start(2, Peers(2)));
        await withPeers.StopAsync();

        // The manager still has the old list.
        await OneClusterAsync(alone, Start(1, Peers(2), identity, OtherSecret), Start(3, Peers(3), secret: OtherSecret));
    }

    [Fact]
    public async Task Machine_ReturnsWithAnotherCluster_LogsAnError()
    {
        var identity = new InMemoryNodeIdentityStore();
        SwarmNode old = Start(3, [], identity);
        await StartOf(old);
        await old.StopAsync();
        await OneClusterAsync(Start(1, Peers(2)), Start(2, Peers(2)));

        await StartOf(Start(3, Peers(3), identity));

        await _kit.AdvanceUntilAsync(_kit.LineAsync("Error: There are two clusters: "));
    }

    [Fact]
    public async Task Peer_WithAClockThatIsWrongByAnHour_IsNamed()
    {
        await using var kit = new ManagerKit();
        ManagerPlace[] places = [kit.Place("a"), kit.Place("b")];
        places[1].ClockShift = TimeSpan.FromHours(-1);
        SwarmNode[] nodes = [.. places.Select(place => kit.Node(place, static o =>
                {
                    o.Peers = Peers(2);
                    o.Secret = Secret;
                }))];

        await kit.RunAsync(async () =>
        {
            Array.ForEach(nodes, static node => _ = node.StartAsync(TestContext.Current.CancellationToken));

            await kit.WaitUntilAsync("both nodes name the clock", () =>
                nodes.All(static n => n.Status.StateReason.Contains("its clock differs from this clock by ", StringComparison.Ordinal))
            );
        });
    }

    private static string[] Peers(int count) => [.. Enumerable.Range(1, count).Select(static number => $"10.0.0.{number}")];

    private SwarmNode Start(
        int number,
        string[] peers,
        INodeIdentityStore? identity = null,
        string secret = Secret,
        Action<SwarmNodeOptions>? configure = null
    )
    {
        var options = new SwarmNodeOptions
        {
            Peers = peers,
            Secret = peers.Length > 0 ? secret : null,
            Addresses = { Listen = $"10.0.0.{number}:4242" },
            Tasks = { StopOnShutdown = false },
        };
        configure?.Invoke(options);
        SwarmNode node = _kit.Node(
            $"node-{number}",
            identity ?? new InMemoryNodeIdentityStore(),
            options,
            transport: inner => new DividedTransport(inner, address =>
            {
                _calls.Enqueue((number, address));
                _activitiesOfCalls.Enqueue(Activity.Current?.OperationName);
                return _isDivided && IsLow(address) != IsLow(options.Addresses.Listen);
            }),
            resolve: (_, _) => Task.FromResult(_dns)
        );
        _started.Add((node, node.StartAsync(TestContext.Current.CancellationToken)));
        return node;

        static bool IsLow(string address) => address is "10.0.0.1:4242" or "10.0.0.2:4242";
    }

    private Task StartOf(SwarmNode node) => _started.Single(s => s.Node == node).Start;

    private Task WaitsAsync(SwarmNode node, string words) =>
        _kit.AdvanceUntilAsync(
            Eventually.TrueAsync(
                () => node.Status.StateReason.Contains(words, StringComparison.Ordinal),
                () => node.Status.StateReason,
                words
            )
        );

    private async Task OneClusterAsync(params SwarmNode[] nodes)
    {
        await _kit.AdvanceUntilAsync(Task.WhenAll(nodes.Select(StartOf)));
        Assert.NotEqual("", Assert.Single(nodes.Select(static n => n.ClusterId).Distinct()));

        // The leader can already have promoted further peers.
        Assert.Contains(nodes, static n => n.Role == NodeRole.Manager);
        Assert.InRange(nodes.Count(static n => n.Context.Membership.Founders > 0), 0, 1);
    }

    private sealed class DividedTransport(INodeTransport inner, Func<string, bool> isCut) : INodeTransport
    {
        public IRpcConnector CreateConnector(RpcTrust trust) => new Connector(inner.CreateConnector(trust), isCut);

        public Task<IAsyncDisposable> ServeAsync(
            RpcServerOptions options,
            NodeCredentialsSource credentials,
            CancellationToken cancellationToken
        ) => inner.ServeAsync(options, credentials, cancellationToken);

        private sealed class Connector(IRpcConnector inner, Func<string, bool> isCut) : IRpcConnector
        {
            public IRpcConnection Connect(string address, string serverName) =>
                inner.Connect(isCut(address) ? "nowhere:1" : address, serverName);
        }
    }
}

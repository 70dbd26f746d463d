// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests nodes that share a peer list and a secret, including misconfigured ones.</summary>
public sealed class PeersTests : IDisposable
{
    internal const string Secret = "0123456789abcdef0123456789abcdef";
    private const string OtherSecret = "fedcba9876543210fedcba9876543210";

    private readonly NodeWorld _world = new();
    private readonly List<(SwarmNode Node, Task Start)> _started = [];
    private readonly List<(int From, string To)> _calls = [];
    private readonly List<string?> _activitiesOfCalls = [];
    private bool _isDivided;
    private Func<object, bool> _losesResponse = static _ => false;

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Loops_ThatBeginInTheStart_AddNoSpansToItsTrace() =>
        _world.Run(async () =>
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
        });

    [Fact]
    public void Peers_HalfAreCutOff_NameTheMissingPeers_AndCreateOneClusterLater() =>
        _world.Run(async () =>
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
        });

    [Theory]
    [InlineData(OtherSecret, 2, "10.0.0.2:4242: it has a different secret")]
    [InlineData(Secret, 3, "10.0.0.2:4242: it has a different peer list (10.0.0.1:4242, 10.0.0.2:4242, 10.0.0.3:4242)")]
    public void Peer_WithOtherOptions_IsNamed_AndJoinsAfterTheCorrection(string secret, int peers, string reason) =>
        _world.Run(async () =>
        {
            var directory = MachineDirectory.Create();
            SwarmNode first = Start(1, Peers(2));
            SwarmNode wrong = Start(2, Peers(peers), directory, secret);

            await WaitsAsync(first, reason);
            await _world.WaitForLineAsync("Warning: the node cannot join its cluster and will retry: missing peers: 10.0.0.2:4242.");
            await wrong.StopAsync();

            await OneClusterAsync(first, Start(2, Peers(2), directory));
        });

    [Theory]
    [InlineData("production", false)]
    [InlineData("", true)]
    public void Peer_OfAClusterWithAnotherName_DoesNotJoin_ExceptWhileTheClusterGetsItsFirstName(string name, bool joins) =>
        _world.Run(async () =>
        {
            SwarmNode first = Start(1, Peers(2), configure: options => options.Cluster.Name = name);
            SwarmNode second = Start(2, Peers(2), configure: options => options.Cluster.Name = name);
            await OneClusterAsync(first, second);

            SwarmNode other = Start(3, Peers(3), configure: static options => options.Cluster.Name = "staging");
            await WaitsAsync(other, "10.0.0.1:4242: it has a different secret or cluster name");
            await other.StopAsync();
            other = Start(3, Peers(3), configure: static options =>
                (options.Cluster.Name, options.Cluster.PreviousSecret) = ("staging", Secret)
            );

            await (joins ? OneClusterAsync(first, other) : WaitsAsync(other, "different secret or cluster name"));
        });

    [Fact]
    public void DnsName_WithTooFewAddresses_Waits_AndCreatesOneClusterWithThree() =>
        _world.Run(async () =>
        {
            SwarmNode first = Start(1, ["app"]);
            await WaitsAsync(first, "the DNS name app has no address");
            _world.Dns = [IPAddress.Parse("10.0.0.2"), IPAddress.Parse("10.0.0.1")];
            SwarmNode second = Start(2, ["app"]);
            await WaitsAsync(first, "a new cluster needs 3 addresses for the DNS name app, but it has 2");

            _world.Dns = [.. _world.Dns, IPAddress.Parse("10.0.0.3")];

            await OneClusterAsync(first, second, Start(3, ["app"]));
        });

    [Fact]
    public void Worker_ConnectsFromAnotherAddress_AdvertisesItsEntry() =>
        _world.Run(async () =>
        {
            SwarmNode first = Start(1, Peers(2)),
                worker = Start(2, Peers(2));
            await OneClusterAsync(first, worker);
            Node Stored() => first.Manager!.Writer.Committed.Get<Node>(worker.NodeId)!;

            await _world.WaitUntilAsync(() => Stored().Description is not null);

            Assert.NotEqual("10.0.0.2", Stored().Status.Addr);
            Assert.Equal("10.0.0.2", Stored().GetAdvertisedAddress());
        });

    [Fact]
    public void HostsThatCannotVote_JoinWithoutBeingPeers_StayWorkers_AndCanAllStop() =>
        _world.Run(async () =>
        {
            SwarmNode[] workers = [Start(8, Peers(2), configure: NoVote), Start(9, Peers(2), configure: NoVote)];
            await WaitsAsync(workers[0], "this node cannot vote and is waiting for a cluster");
            SwarmNode first = Start(1, Peers(2));
            await OneClusterAsync([first, Start(2, Peers(2)), .. workers]);

            await Task.Delay(TimeSpan.FromMinutes(10), _world.Time);

            Assert.All(workers, static worker => Assert.True(worker is { Role: NodeRole.Worker, Status.IsReady: true }));
            Assert.All(workers, static worker =>
                Assert.Equal(HealthStatus.Healthy, SwarmNodeHealthCheck.Check(worker.Status, default).Status)
            );
            await workers[0].StopAsync();
            await workers[1].StopAsync();
            await first.Client.Configs.ShareAsync("still", "{}", cancellationToken: TestContext.Current.CancellationToken);
        });

    [Fact]
    public void HostThatCannotVote_IsAPeerOrAManager_SaysWhatToDo() =>
        _world.Run(async () =>
        {
            SwarmNode listed = Start(2, Peers(2), configure: NoVote);
            await WaitsAsync(listed, "Remove it from Peers");
            await listed.StopAsync();
            var directory = MachineDirectory.Create();
            SwarmNode manager = Start(1, Peers(2), directory);
            await OneClusterAsync(manager, Start(2, Peers(2)));
            await manager.StopAsync();

            SwarmNode again = Start(1, Peers(2), directory, configure: NoVote);
            await HasSessionAsync(again);

            Assert.Contains(
                "even though Cluster.CanVote is false",
                SwarmNodeHealthCheck.Check(again.Status, default).Description,
                StringComparison.Ordinal
            );
        });

    [Fact]
    public void Node_NotAmongItsPeers_FailsAfterItsTimeLimit() =>
        _world.Run(async () =>
        {
            SwarmNode node = Start(3, Peers(2), configure: static o => o.Cluster.Timeout = TimeSpan.FromSeconds(3));

            SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => StartOf(node));

            MessageAssert.Mentions(e.Message, "3 s", "none of the peers", "10.0.0.1:4242, 10.0.0.2:4242");
        });

    [Fact]
    public void OnlyManager_LostItsDirectory_CreatesNoSecondCluster() =>
        _world.Run(async () =>
        {
            SwarmNode first = Start(1, Peers(2));
            await OneClusterAsync(first, Start(2, Peers(2)));
            await first.StopAsync();

            SwarmNode again = Start(1, Peers(2), configure: static o => o.Cluster.Timeout = TimeSpan.FromSeconds(10));

            SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => StartOf(again));
            Assert.Contains("missing peers: 10.0.0.2:4242.", e.Message, StringComparison.Ordinal);
        });

    [Fact]
    public void Worker_WithPeers_LosesItsAccess_IfTheClusterAllowsWorkersNothing() =>
        _world.Run(async () =>
        {
            CancellationToken cancel = TestContext.Current.CancellationToken;
            SwarmNode first = Start(1, Peers(2)),
                worker = Start(2, Peers(2));
            await OneClusterAsync(first, worker);
            await _world.WaitUntilAsync(() => worker.Status.IsReady);
            await ReadAsync();

            await first.Client.Clusters.UpdateAsync(
                first.ClusterId,
                static spec => spec.Annotations.Labels[WorkerClients.Label] = WorkerClients.None,
                cancellationToken: cancel
            );

            SwarmException e = await Assert.ThrowsAsync<SwarmException>(ReadAsync);
            Assert.Equal(SwarmErrorCode.PermissionDenied, e.Code);
            e = await Assert.ThrowsAsync<SwarmException>(() =>
                worker.Client.Configs.ShareAsync("changed", "{}", cancellationToken: cancel)
            );
            Assert.Equal(SwarmErrorCode.PermissionDenied, e.Code);

            Task ReadAsync() => worker.Client.Nodes.ListAsync(cancellationToken: cancel);
        });

    [Fact]
    public void Worker_LosesItsManager_DoesNotTakeOtherWorkersForManagers() =>
        _world.Run(async () =>
        {
            var directory = MachineDirectory.Create();
            static void OneManager(SwarmNodeOptions options) => options.Cluster.Managers = 1;
            SwarmNode first = Start(1, Peers(3), configure: OneManager);
            SwarmNode worker = Start(2, Peers(3), directory, configure: OneManager);
            await OneClusterAsync(first, worker, Start(3, Peers(3), configure: OneManager));
            await _world.WaitUntilAsync(() => worker.Status.IsReady);
            _calls.Clear();

            await first.StopAsync();
            await _world.WaitUntilAsync("the worker has asked its peers twice", () =>
                _calls.Count(static c => c == (2, "10.0.0.3:4242")) >= 2
            );

            Assert.Equal(["10.0.0.1:4242"], directory.Identity.LoadManagers());
        });

    [Fact]
    public void EphemeralWorker_OpensItsFirstSessionWithTheFirstSavedManager() =>
        _world.Run(async () =>
        {
            var directory = MachineDirectory.Create();
            SwarmNode before = Start(2, Peers(2), directory);
            await OneClusterAsync(Start(1, Peers(2)), before);
            await before.StopAsync();
            string[] gone = [.. Enumerable.Range(1, 15).Select(static number => $"10.9.9.{number}:4242")];
            directory.Identity.SaveManagers(["10.0.0.1:4242", .. gone]);

            await HasSessionAsync(Start(2, Peers(2), directory, configure: Ephemeral));

            Assert.DoesNotContain(_calls, call => gone.Contains(call.To));
        });

    // A recovery can lose the record that a node joined. No manager then knows that the node was removed.
    [Fact]
    public void EphemeralWorker_ThatTheManagersDoNotKnow_JoinsAgain() =>
        _world.Run(async () =>
        {
            SwarmNode first = Start(1, Peers(2));
            SwarmNode worker = Start(2, Peers(2), configure: Ephemeral);
            await HasSessionAsync(worker);
            string lost = worker.NodeId;

            await first.Manager!.Writer.SubmitAsync("lose", tx => tx.Remove<Node>(lost), TestContext.Current.CancellationToken);

            await _world.WaitUntilAsync(() => worker.NodeId is { Length: > 0 } id && id != lost);
        });

    // The only remaining manager may be one that never received the log.
    [Fact]
    public void EphemeralHost_FindsAManagerButCannotJoin_SaysWhatToDoIfAllManagersAreLost() =>
        _world.Run(async () =>
        {
            _losesResponse = static request => request is GetRootCACertificateRequest;
            Start(1, Peers(2));
            SwarmNode second = Start(2, Peers(2), configure: Ephemeral);

            await WaitsAsync(second, $"the connection was lost. {PeerMembership.AllManagersLostAdvice}");
        });

    [Fact]
    public void Readiness_TheNodeClosesItsConnectionsDuringTheProbe_IsAProblemAndNoException() =>
        _world.Run(async () =>
        {
            Start(1, Peers(2));
            SwarmNode worker = Start(2, Peers(2), configure: Ephemeral);
            await HasSessionAsync(worker);
            var lifetime = new ApplicationLifetime(NullLogger<ApplicationLifetime>.Instance);
            lifetime.NotifyStarted();
            _losesResponse = static request => request is ListNodesRequest ? throw new ObjectDisposedException("connection") : false;

            Task<string> probe = new NodeProbes(worker, lifetime).FindReadinessProblemAsync(TestContext.Current.CancellationToken);

            Assert.StartsWith("failed to list nodes", await probe, StringComparison.Ordinal);
        });

    [Fact]
    public void Machine_RanAlone_GetsPeers_ThenANewSecretAndOneMoreMachine() =>
        _world.Run(async () =>
        {
            var directory = MachineDirectory.Create();
            SwarmNode alone = Start(1, [], directory);
            await StartOf(alone);
            await alone.StopAsync();
            SwarmNode withPeers = Start(1, Peers(2), directory);
            await OneClusterAsync(alone, withPeers, Start(2, Peers(2)));
            await withPeers.StopAsync();

            // The manager still has the old list.
            await OneClusterAsync(alone, Start(1, Peers(2), directory, OtherSecret), Start(3, Peers(3), secret: OtherSecret));
        });

    [Fact]
    public void Rediscovery_TwoServersRejectTheSecret_SelectsOnlyTheManagerOfThisCluster() =>
        _world.Run(async () =>
        {
            var directory = MachineDirectory.Create();
            SwarmNode manager = Start(1, Peers(2), directory);
            SwarmNode worker = Start(2, Peers(2));
            await OneClusterAsync(manager, worker);
            await manager.StopAsync();
            await StartOf(Start(1, Peers(2), directory, OtherSecret));
            await WaitsAsync(Start(3, ["10.0.0.3", "10.0.0.4"], secret: OtherSecret), "missing peers");

            IReadOnlyList<string> selected = await worker.Context.Mailbox.RunAsync(() =>
                worker.Context.Membership.SelectManagersAsync(["10.0.0.3:4242", "10.0.0.1:4242"], CancellationToken.None)
            );

            Assert.Equal("10.0.0.1:4242", Assert.Single(selected));
        });

    [Fact]
    public void Machine_ReturnsWithAnotherCluster_LogsAnError() =>
        _world.Run(async () =>
        {
            var directory = MachineDirectory.Create();
            SwarmNode old = Start(3, [], directory);
            await StartOf(old);
            await old.StopAsync();
            await OneClusterAsync(Start(1, Peers(2)), Start(2, Peers(2)));

            await StartOf(Start(3, Peers(3), directory));

            await _world.WaitForLineAsync("Error: There are two clusters: ");
        });

    [Fact]
    public void Peer_WithAClockThatIsWrongByAnHour_IsNamed() =>
        _world.Run(async () =>
        {
            SwarmNode first = Start(1, Peers(2));
            SwarmNode second = Start(2, Peers(2));
            _world.Machines[1].ClockOffset = TimeSpan.FromHours(-1);

            await WaitsAsync(first, "its clock differs from the local clock by ");
            await WaitsAsync(second, "its clock differs from the local clock by ");
        });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void CanCreate_IsFalseOnOnePeer_NoClusterForms(int refusing) =>
        _world.Run(async () =>
        {
            SwarmNode[] nodes =
            [
                .. Enumerable.Range(1, 2).Select(i => Start(i, Peers(2), configure: o => o.Cluster.CanCreate = i != refusing)),
            ];

            await Task.Delay(TimeSpan.FromSeconds(30), _world.Time);

            await WaitsAsync(nodes[refusing - 1], "CanCreate is false");
            Assert.All(nodes, static node => Assert.Equal("", node.ClusterId));
        });

    [Fact]
    public void CanCreate_IsFalse_JoinsAnExistingCluster() =>
        _world.Run(async () =>
        {
            SwarmNode first = Start(1, Peers(2));
            await OneClusterAsync(first, Start(2, Peers(2)));

            await OneClusterAsync(first, Start(3, Peers(3), configure: static options => options.Cluster.CanCreate = false));
        });

    private static string[] Peers(int count) => [.. Enumerable.Range(1, count).Select(static number => $"10.0.0.{number}")];

    private static void NoVote(SwarmNodeOptions options) => options.Cluster.CanVote = false;

    private static void Ephemeral(SwarmNodeOptions options) => options.Storage.IsEphemeral = true;

    private SwarmNode Start(
        int number,
        string[] peers,
        MachineDirectory? directory = null,
        string secret = Secret,
        Action<SwarmNodeOptions>? configure = null
    )
    {
        var machine = new SimulatedMachine($"node-{number}", number) { Directory = directory ?? MachineDirectory.Create() };
        machine.Transport = inner => new DividedTransport(new LossyTransport(inner, request => _losesResponse(request)), address =>
        {
            _calls.Add((number, address));
            _activitiesOfCalls.Add(Activity.Current?.OperationName);
            return _isDivided && IsLow(address) != IsLow(machine.Endpoint);
        });
        _world.Machines.Add(machine);
        SwarmNode node = _world.Node(machine, options =>
        {
            options.Peers = peers;
            options.Secret = peers.Length > 0 ? secret : null;
            options.Tasks.StopOnShutdown = false;
            configure?.Invoke(options);
        });
        _started.Add((node, node.StartAsync(TestContext.Current.CancellationToken)));
        return node;

        static bool IsLow(string address) => address is "10.0.0.1:4242" or "10.0.0.2:4242";
    }

    private Task StartOf(SwarmNode node) => _started.Single(s => s.Node == node).Start;

    private Task HasSessionAsync(SwarmNode node) => _world.WaitUntilAsync("the node has a session", () => node.Status.IsReady, node);

    private Task WaitsAsync(SwarmNode node, string words) =>
        _world.WaitUntilAsync(words, () => node.Status.StateReason.Contains(words, StringComparison.Ordinal), node);

    private async Task OneClusterAsync(params SwarmNode[] nodes)
    {
        foreach (SwarmNode node in nodes)
        {
            await StartOf(node);
        }

        Assert.NotEqual("", Assert.Single(nodes.Select(static n => n.ClusterId).Distinct()));

        // The leader may already have promoted more peers.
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

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests managers that are added, removed, added again, interrupted while they join, or have disk errors.</summary>
public sealed class ManagerLifeTests : IAsyncDisposable
{
    private const int NoSpace = 28;
    private readonly ManagerKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public Task Promoted_Demoted_Promoted_IsAManagerAgain_AsAnotherMember() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace placeA = _kit.Place("a");
            ManagerPlace placeB = _kit.Place("b");
            SwarmNode a = await _kit.StartAsync(placeA);
            SwarmNode b = await _kit.JoinAsync(placeB, a, placeA, NodeRole.Worker);

            ulong first = await PromoteAsync(a, b);
            await ManagerKit.SetRoleAsync(a, b, NodeRole.Worker);
            await _kit.WaitUntilAsync("b is a worker and keeps nothing", () =>
                b.Role == NodeRole.Worker && b.Manager is null && placeB.Left.Count == 0
            );
            await _kit.WaitUntilAsync("b has a session with a", () => b.Status.SessionManager == placeA.Address);
            ulong second = await PromoteAsync(a, b);

            Assert.NotEqual(first, second);
            await a.Client.Nodes.UpdateAsync(a.NodeId, s => s.Annotations.Labels["seen"] = "yes", TestContext.Current.CancellationToken);
            await _kit.WaitUntilAsync("b has what was written since", () =>
                b.Manager!.Writer.Committed.Get<Node>(a.NodeId)!.Spec.Annotations.Labels.ContainsKey("seen")
            );
        });

    [Fact]
    public Task CutOffInTheMiddleOfJoining_JoinsAtTheNextStart() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace placeA = _kit.Place("a");
            ManagerPlace placeB = _kit.Place("b");
            SwarmNode a = await _kit.StartAsync(placeA);
            placeB.Disk.Fault = static (_, path, _) => path.StartsWith("/b/raft/", StringComparison.Ordinal) ? NoSpace : 0;
            string token = a.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Manager;
            SwarmNode cut = _kit.Node(placeB, o =>
            {
                o.Cluster.JoinAddress = placeA.Address;
                o.Cluster.JoinToken = token;
            });
            await Assert.ThrowsAsync<SwarmException>(() => cut.StartAsync(TestContext.Current.CancellationToken));
            await cut.DisposeAsync();
            placeB.Disk.CutPower();
            placeB.Disk.Fault = null;

            SwarmNode b = await _kit.StartAsync(placeB);

            await _kit.WaitUntilAsync("both know each other", () =>
                b.Manager!.ManagerStatuses.Members.Count == 2 && ManagerKit.MemberOf(b, a) is not null
            );
        });

    [Fact]
    public Task Joining_SavesTheResponse_BeforeTheTemporaryServerStops() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace placeA = _kit.Place("a");
            ManagerPlace placeB = _kit.Place("b");
            var stops = new List<bool>();
            placeB.Transport = transport => new ObservedTransport(transport, () => stops.Add(placeB.State.HasState));
            SwarmNode a = await _kit.StartAsync(placeA);

            await _kit.JoinAsync(placeB, a, placeA, NodeRole.Manager);

            // If the new manager crashed now without the response, the first manager could never get a majority again.
            Assert.True(Assert.Single(stops));
        });

    [Fact]
    public Task JoinsUnderAnAddressWhereAnotherManagerAnswers_IsRejected_AndTheClusterGoesOn() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace placeA = _kit.Place("a");
            ManagerPlace placeB = _kit.Place("b");
            ManagerPlace placeC = _kit.Place("c");
            SwarmNode[] nodes = await _kit.StartAsync(placeA, placeB);
            string token = nodes[0].Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Manager;

            // Machines behind NAT often have the same address. Here, C uses the address of B.
            SwarmNode c = _kit.Node(placeC, o =>
            {
                o.Cluster.JoinAddress = placeA.Address;
                o.Cluster.JoinToken = token;
                o.Addresses.Advertise = placeB.Address;
            });
            SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => c.StartAsync(TestContext.Current.CancellationToken));

            Assert.Contains($"cannot be reached at {placeB.Address}", e.Message, StringComparison.Ordinal);
            Assert.Equal(2, nodes[0].Manager!.ManagerStatuses.Members.Count);
            await nodes[0]
                .Client.Nodes.UpdateAsync(
                    nodes[0].NodeId,
                    s => s.Annotations.Labels["well"] = "yes",
                    TestContext.Current.CancellationToken
                );

            SwarmNode d = _kit.Node(_kit.Place("d"), o =>
            {
                o.Cluster.JoinAddress = placeA.Address;
                o.Cluster.JoinToken = token;
                o.Addresses.Advertise = placeA.Address;
            });
            e = await Assert.ThrowsAsync<SwarmException>(() => d.StartAsync(TestContext.Current.CancellationToken));
            Assert.Contains("--advertise-remote-api", e.Message, StringComparison.Ordinal);

            // C and D exist in the cluster as nodes, but they never ran.
            foreach (string id in new[] { c.NodeId, d.NodeId })
            {
                await nodes[0].Client.Nodes.RemoveAsync(id, cancellationToken: TestContext.Current.CancellationToken);
            }
        });

    // The managers wait longer for a node that restarts. Its own manager cannot do this.
    [Fact]
    public Task LeaderStops_LeavesItsTasks_TheNextLeaderKnowsThatItRestarts() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace placeA = _kit.Place("a");
            ManagerPlace placeB = _kit.Place("b");
            ManagerPlace placeC = _kit.Place("c");
            SwarmNode a = await _kit.StartAsync(placeA, static o => o.Cluster.IsOptional = true);
            await a.CreateClusterAsync(static _ => { }, TestContext.Current.CancellationToken);
            SwarmNode[] others =
            [
                await _kit.JoinAsync(placeB, a, placeA, NodeRole.Manager),
                await _kit.JoinAsync(placeC, a, placeA, NodeRole.Manager),
            ];
            await _kit.WaitUntilAsync("a has a session with itself", () => a.Status.SessionManager == placeA.Address);
            string id = a.NodeId;

            // The application can decide this when it stops.
            a.StopsTasksOnShutdown = false;
            await a.StopAsync();

            await _kit.WaitUntilAsync("another manager leads", () => others.Any(n => n.Manager!.Writer.IsLeading), others);
            NodeStatus status = others.First(n => n.Manager!.Writer.IsLeading).Manager!.Writer.Committed.Get<Node>(id)!.Status;
            Assert.Equal(
                (NodeStatus.Types.State.Disconnected, StatusText.Create(StatusReason.NodeRestarting)),
                (status.State, status.Message)
            );
        });

    [Fact]
    public Task OneOfThree_MadeAClusterOfItsOwn_WhileTheOthersRun_TheyGoOnWithAllTheyHave() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            await nodes[0].DisposeAsync();
            await nodes[1]
                .Client.Nodes.UpdateAsync(
                    nodes[1].NodeId,
                    s => s.Annotations.Labels["since"] = "yes",
                    TestContext.Current.CancellationToken
                );

            // The operator assumed that the other managers were lost.
            SwarmNode alone = await _kit.StartAsync(places[0], o => o.Recovery.ForceNewCluster = true);
            await _kit.WaitUntilAsync("it leads alone", () =>
                alone.Manager!.Writer.IsLeading && alone.Manager.ManagerStatuses.Members.Count == 1
            );

            // Each other manager must connect to this manager once: the leader sends entries to it, and an election requests its vote.
            foreach (SwarmNode node in nodes[1..])
            {
                SwarmNode leader = nodes[1..].Single(n => n.Manager!.Writer.IsLeading);
                Assert.True(await leader.Manager!.Membership.TransferLeadershipAsync());
                await _kit.WaitUntilAsync("the other one leads", () => nodes[1..].Any(n => n != leader && n.Manager!.Writer.IsLeading));
            }

            Assert.All(nodes[1..], n =>
                Assert.Equal("yes", n.Manager!.Writer.Committed.Get<Node>(nodes[1].NodeId)!.Spec.Annotations.Labels["since"])
            );
            Assert.DoesNotContain(_kit.Lines, l => l.Contains("was removed from the managers", StringComparison.Ordinal));
        });

    [Theory]
    [InlineData("")]
    [InlineData("10.0.0.9:4242")]
    public Task LogLost_CertificateLeft_JoinsAgain_AsAnotherMember(string newAddress) =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            SwarmNode lost = nodes.First(n => !n.Manager!.Writer.IsLeading);
            SwarmNode other = nodes.First(n => n != lost);
            ulong before = ManagerKit.MemberOf(lost, other)!.RaftId;
            ManagerPlace place = places[Array.IndexOf(nodes, lost)];
            await lost.DisposeAsync();
            place.State.Remove();
            place.Address = newAddress.Length > 0 ? newAddress : place.Address;

            // With its old Raft id, this member could vote twice in the same term and lose entries that it acknowledged.
            SwarmNode back = await _kit.StartAsync(place);

            await _kit.WaitUntilAsync("it is another member", () => ManagerKit.MemberOf(back, other) is { } now && now.RaftId != before);
            Assert.Equal(3, other.Manager!.ManagerStatuses.Members.Count);
        });

    [Fact]
    public Task Promoted_NeverTakenIn_StartsAgainAsTheWorkerItWas_AndIsOneWhenDemoted() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace placeA = _kit.Place("a");
            ManagerPlace placeB = _kit.Place("b");
            SwarmNode a = await _kit.StartAsync(placeA);
            SwarmNode b = await _kit.JoinAsync(placeB, a, placeA, NodeRole.Worker);
            await b.DisposeAsync();

            // Other nodes cannot reach this address.
            static void Unreachable(SwarmNodeOptions options) => options.Addresses.Advertise = "10.0.0.99:4242";
            b = await _kit.StartAsync(placeB, Unreachable);
            await ManagerKit.SetRoleAsync(a, b, NodeRole.Manager);
            await _kit.WaitUntilAsync("b is refused", () =>
                b is { Role: NodeRole.Manager, Manager: null } && b.Status.ManagerProblem.Length > 0
            );
            await b.DisposeAsync();

            b = await _kit.StartAsync(placeB, Unreachable);
            Assert.Contains("cannot be reached", b.Status.ManagerProblem, StringComparison.Ordinal);
            await _kit.WaitUntilAsync("its agent has a session", () => b.Status.SessionManager == placeA.Address);
            await ManagerKit.SetRoleAsync(a, b, NodeRole.Worker);
            await _kit.WaitUntilAsync("b is a worker", () =>
                b.Role == NodeRole.Worker && b.Status.ManagerProblem.Length == 0 && placeB.Left.Count == 0
            );
        });

    [Fact]
    public Task DemotedBeforeItReceivedTheLog_StartsAgain_AsTheWorkerItIs() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace placeA = _kit.Place("a");
            ManagerPlace placeB = _kit.Place("b");
            SwarmNode a = await _kit.StartAsync(placeA);
            SwarmNode b = await _kit.JoinAsync(placeB, a, placeA, NodeRole.Worker);
            await b.DisposeAsync();

            // The node was promoted and joined the managers. They removed it again before it received anything from them.
            RootCA root = a.Manager!.Writer.Committed.All<Cluster>().Single().RootCa;
            var ca = new ClusterCa(TestIssuer.Instance, new CertificateKeyPair(root.CaCert, root.CaKey));
            placeB.Identity.Save(
                ca.IssueCredentials(b.NodeId, NodeRole.Manager, b.ClusterId, TimeSpan.FromHours(1), _kit.Time.GetUtcNow())
            );
            var joined = new JoinResponse
            {
                RaftId = 77,
                Members =
                {
                    new RaftMember
                    {
                        RaftId = ManagerKit.MemberOf(a, a)!.RaftId,
                        NodeId = a.NodeId,
                        Addr = placeA.Address,
                    },
                    new RaftMember
                    {
                        RaftId = 77,
                        NodeId = b.NodeId,
                        Addr = placeB.Address,
                    },
                },
            };
            using (ManagerKeys keys = placeB.State.OpenKeys(null))
            {
                placeB.State.CreateJoined(keys, b.ClusterId, joined).Dispose();
            }

            b = await _kit.StartAsync(placeB).WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);

            await _kit.WaitUntilAsync("b is a worker", () => b.Role == NodeRole.Worker && b.Manager is null && placeB.Left.Count == 0);
            await _kit.WaitUntilAsync("b has a session with a", () => b.Status.SessionManager == placeA.Address);
        });

    [Fact]
    public Task AllOff_UntilTheirCertificatesExpired_StartAgain() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            RootCA root = nodes[0].Manager!.Writer.Committed.All<Cluster>().Single().RootCa;
            var ca = new ClusterCa(TestIssuer.Instance, new CertificateKeyPair(root.CaCert, root.CaKey));
            foreach ((SwarmNode node, ManagerPlace place) in nodes.Zip(places))
            {
                await node.DisposeAsync();
                place.Identity.Save(
                    ca.IssueCredentials(
                        node.NodeId,
                        NodeRole.Manager,
                        node.ClusterId,
                        TimeSpan.FromHours(1),
                        _kit.Time.GetUtcNow() - TimeSpan.FromHours(3)
                    )
                );
            }

            SwarmNode[] again = await Task.WhenAll(places.Select(place => _kit.StartAsync(place)));

            await _kit.WaitUntilAsync("they have a leader", () => again.Any(n => n.Manager!.Writer.IsLeading));
            await _kit.WaitUntilAsync("they have stored new certificates", () =>
                places.All(place => place.Identity.Load(null)!.NotAfter > _kit.Time.GetUtcNow())
            );
        });

    [Fact]
    public Task RemovalOfAManagersLog_CutOffInTheMiddle_LeavesNoManager_ThatLostItsLog() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace place = _kit.Place("a");
            SwarmNode node = await _kit.StartAsync(place);
            await node.DisposeAsync();
            int deleted = 0;
            place.Disk.Fault = (operation, _, _) => operation == DiskOperation.Delete && ++deleted > 1 ? NoSpace : 0;
            Assert.Throws<SwarmException>(place.State.Remove);
            place.Disk.Fault = null;
            place.Disk.CutPower();

            Assert.Equal((false, true), (place.State.HasKeys, place.State.HasState));
            Assert.Null(place.State.LoadJoinResponse());
            place.State.Remove();
            Assert.Empty(place.Left);
        });

    [Fact]
    public Task DiskFull_EndsTheManagerSide_SaysSo_AndTheAgentGoesOn() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            SwarmNode ill = nodes.First(n => !n.Manager!.Writer.IsLeading);
            ManagerPlace place = places[Array.IndexOf(nodes, ill)];

            place.Disk.Fault = static (operation, path, _) =>
                operation is DiskOperation.Write or DiskOperation.Flush && path.Contains("/raft/", StringComparison.Ordinal) ? NoSpace : 0;
            SwarmNode well = nodes.First(n => n != ill);
            await well.Client.Nodes.UpdateAsync(
                well.NodeId,
                s => s.Annotations.Labels["more"] = "bytes",
                TestContext.Current.CancellationToken
            );

            await _kit.WaitUntilAsync("its manager side has ended", () => ill.Manager is null && !ill.Status.HasManager);
            await _kit.WaitUntilAsync("its agent has a session with another manager", () =>
                ill.Status.SessionManager.Length > 0 && ill.Status.SessionManager != place.Address
            );
            HealthCheckResult health = SwarmNodeHealthCheck.Check(ill.Status, HealthStatus.Unhealthy);
            Assert.Equal(HealthStatus.Unhealthy, health.Status);
            Assert.Contains("manager", health.Description, StringComparison.Ordinal);
            Assert.Equal(NodeRole.Manager, ill.Role);
            Assert.NotEmpty(place.Left);
        });

    [Fact]
    public Task TwoOfThreeGone_TheThirdSaysWhoDoesNotAnswer_AndWhenThatIsOver() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            await nodes[1].DisposeAsync();
            await nodes[2].DisposeAsync();

            await _kit.WaitUntilAsync("it warns", () =>
                Said(
                    "Warning: The cluster has no leader since",
                    places[1].Address,
                    places[2].Address,
                    "1 of 3 managers are reachable, at least 2 are required"
                )
            );

            await _kit.StartAsync(places[1]);
            await _kit.WaitUntilAsync("it says so", () => Said("Enough managers are reachable again"));

            bool Said(params string[] words) => _kit.Lines.Any(l => words.All(w => l.Contains(w, StringComparison.Ordinal)));
        });

    [Fact]
    public Task TwoOfThreeGone_ForceNewCluster_GoesOnAlone_AndTakesOthersIn() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            await nodes[1]
                .Client.Nodes.UpdateAsync(
                    nodes[1].NodeId,
                    s => s.Annotations.Labels["kept"] = "yes",
                    TestContext.Current.CancellationToken
                );
            await _kit.WaitUntilAsync("b has it", () =>
                nodes[1].Manager!.Writer.Committed.Get<Node>(nodes[1].NodeId)!.Spec.Annotations.Labels.ContainsKey("kept")
            );
            foreach (SwarmNode node in nodes)
            {
                await node.DisposeAsync();
            }

            // This manager did not create the cluster, so it has the root key only in its log.
            SwarmNode alone = await _kit.StartAsync(places[1], o => o.Recovery.ForceNewCluster = true);

            await _kit.WaitUntilAsync("it leads alone", () =>
                alone.Manager!.Writer.IsLeading && alone.Manager.ManagerStatuses.Members.Count == 1
            );
            Assert.Equal("yes", alone.Manager!.Writer.Committed.Get<Node>(alone.NodeId)!.Spec.Annotations.Labels["kept"]);
            SwarmNode next = await _kit.JoinAsync(_kit.Place("d"), alone, places[1], NodeRole.Manager);
            await _kit.WaitUntilAsync("both know each other", () =>
                next.Manager!.ManagerStatuses.Members.Count == 2 && alone.Manager.ManagerStatuses.Members.Count == 2
            );
        });

    [Fact]
    public Task TakenOut_ButStillToBeAManager_JoinsAgain_AsAnotherMember() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            SwarmNode leader = nodes.Single(n => n.Manager!.Writer.IsLeading);
            SwarmNode other = nodes.First(n => n != leader);
            ulong before = ManagerKit.MemberOf(other, leader)!.RaftId;

            await leader.Manager!.Membership.RemoveAsync(before);

            await _kit.WaitUntilAsync("it is one again", () =>
                other.Manager is not null && ManagerKit.MemberOf(other, leader) is { } now && now.RaftId != before
            );
            Assert.Equal("", other.Status.ManagerProblem);
        });

    [Fact]
    public Task RemovedWhileStopped_StartsAgain_LogsItOnce_Leaves_AndJoinsAgain() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            string gone = await RemoveWhileOffAsync(nodes);

            SwarmNode back = await _kit.StartAsync(places[1]);

            await _kit.WaitUntilAsync("it keeps nothing of a manager", () => back.Manager is null && places[1].Left.Count == 0);
            await _kit.WaitUntilAsync("its agent was refused, too", () =>
                back.Status.SessionProblem.Contains("was removed", StringComparison.Ordinal)
            );
            string said = Assert.Single(_kit.Lines, l => l.Contains($"node {gone} was removed from cluster", StringComparison.Ordinal));
            Assert.Contains("swarmd leave", said, StringComparison.Ordinal);
            Assert.Equal(
                "",
                string.Join('\n', _kit.Lines.Where(static l => l.Contains("The cluster has no leader since", StringComparison.Ordinal)))
            );
            await back.LeaveAsync(cancellationToken: TestContext.Current.CancellationToken);
            SwarmNode fresh = await _kit.JoinAsync(places[1], nodes[0], places[0], NodeRole.Manager);
            await _kit.WaitUntilAsync("it is one of three", () => fresh.Manager!.ManagerStatuses.Members.Count == 3);
            Assert.NotEqual(gone, fresh.NodeId);
        });

    [Fact]
    public Task RemovedWhileItWasOff_LeavesAtOnce_ThoughNobodyDemotesIt() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            await RemoveWhileOffAsync(await _kit.StartAsync(places));
            SwarmNode back = await _kit.StartAsync(places[1]);

            await back.LeaveAsync(cancellationToken: TestContext.Current.CancellationToken);

            Assert.Empty(places[1].Left);
            Assert.Null(places[1].Identity.Load(null));
        });

    [Fact]
    public Task Leave_TheLastManagerIsRejected_AnotherIsForgottenAndForgets() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace placeA = _kit.Place("a");
            ManagerPlace placeB = _kit.Place("b");
            SwarmNode[] nodes = await _kit.StartAsync(placeA, placeB);
            string id = nodes[1].NodeId;

            await nodes[1].LeaveAsync(cancellationToken: TestContext.Current.CancellationToken);

            Assert.Equal((SwarmNodePhase.Stopped, 0), (nodes[1].Status.Phase, placeB.Left.Count));
            Assert.Null(placeB.Identity.Load(null));
            Assert.Empty(placeB.Identity.LoadManagers());
            SwarmManager left = nodes[0].Manager!;
            await _kit.WaitUntilAsync("the other shows a worker that is down", () =>
                left.Writer.Committed.Get<Node>(id) is { Role: NodeRole.Worker, Status.State: NodeStatus.Types.State.Down }
            );
            await nodes[0].Client.Nodes.RemoveAsync(id, cancellationToken: TestContext.Current.CancellationToken);

            SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
                nodes[0].LeaveAsync(cancellationToken: TestContext.Current.CancellationToken)
            );
            Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
            Assert.Equal(SwarmNodePhase.Running, nodes[0].Status.Phase);

            await nodes[0].LeaveAsync(force: true, TestContext.Current.CancellationToken);
            Assert.Empty(placeA.Left);
            Assert.Null(placeA.Identity.Load(null));
        });

    [Fact]
    public Task Worker_StartsLongBeforeItsManager_WaitsAndJoins() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace first = _kit.Place("a");
            SwarmNode manager = await _kit.StartAsync(first);
            string token = manager.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Worker;
            await manager.StopAsync();
            SwarmNode worker = _kit.Node(_kit.Place("b"), options =>
            {
                options.Cluster.JoinAddress = first.Address;
                options.Cluster.JoinToken = token;
            });

            Task started = worker.StartAsync(TestContext.Current.CancellationToken);
            await Task.Delay(TimeSpan.FromMinutes(1), _kit.Time);

            Assert.StartsWith("the node cannot join yet: cannot connect to", worker.Status.StateReason, StringComparison.Ordinal);
            await _kit.StartAsync(first);
            await started;
        });

    // Removes the second manager from the cluster while it is stopped.
    private async Task<string> RemoveWhileOffAsync(SwarmNode[] nodes)
    {
        string id = nodes[1].NodeId;
        await nodes[1].DisposeAsync();
        await ManagerKit.SetRoleAsync(nodes[0], nodes[1], NodeRole.Worker);
        await _kit.WaitUntilAsync("it was demoted", () =>
            nodes[0].Manager!.Writer.Committed.Get<Node>(id) is { Role: NodeRole.Worker } && ManagerKit.MemberOf(nodes[1], nodes[0]) is null
        );
        await nodes[0].Client.Nodes.RemoveAsync(id, force: true, TestContext.Current.CancellationToken);
        return id;
    }

    private async Task<ulong> PromoteAsync(SwarmNode leader, SwarmNode node)
    {
        await ManagerKit.SetRoleAsync(leader, node, NodeRole.Manager);
        await _kit.WaitUntilAsync("it is a manager", () => node.Manager is not null && ManagerKit.MemberOf(node, leader) is not null);
        return ManagerKit.MemberOf(node, leader)!.RaftId;
    }

    /// <summary>Calls an action each time that a server starts to stop.</summary>
    private sealed class ObservedTransport(INodeTransport inner, Action stopping) : INodeTransport
    {
        public IRpcConnector CreateConnector(RpcTrust trust) => inner.CreateConnector(trust);

        public async Task<IAsyncDisposable> ServeAsync(
            RpcServerOptions options,
            NodeCredentialsSource credentials,
            CancellationToken cancellationToken
        ) => new ObservedServer(await inner.ServeAsync(options, credentials, cancellationToken), stopping);
    }

    private sealed class ObservedServer(IAsyncDisposable inner, Action stopping) : IAsyncDisposable
    {
        public ValueTask DisposeAsync()
        {
            stopping();
            return inner.DisposeAsync();
        }
    }
}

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

/// <summary>Tests managers that are added, removed, re-added, interrupted while joining, or hit by disk errors.</summary>
public sealed class ManagerLifecycleTests : IDisposable
{
    private const int NoSpace = 28;
    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Promoted_Demoted_Promoted_IsAManagerAgain_AsAnotherMember() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            SwarmNode a = await _world.StartAsync(machineA);
            SwarmNode b = await _world.JoinAsync(machineB, a, machineA, NodeRole.Worker);

            ulong first = await PromoteAsync(a, b);
            await NodeWorld.SetRoleAsync(a, b, NodeRole.Worker);
            await _world.WaitUntilAsync("b is a worker and keeps nothing", () =>
                b.Role == NodeRole.Worker && b.Manager is null && machineB.Directory.ManagerFiles.Count == 0
            );
            await _world.WaitUntilAsync("b has a session with a", () => b.Status.SessionManager == machineA.Endpoint);
            ulong second = await PromoteAsync(a, b);

            Assert.NotEqual(first, second);
            await a.Client.Nodes.UpdateAsync(a.NodeId, s => s.Annotations.Labels["seen"] = "yes", TestContext.Current.CancellationToken);
            await _world.WaitUntilAsync("b has what was written since", () =>
                b.Manager!.Writer.Committed.Get<Node>(a.NodeId)!.Spec.Annotations.Labels.ContainsKey("seen")
            );
        });

    [Fact]
    public void CutOffInTheMiddleOfJoining_JoinsAtTheNextStart() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            SwarmNode a = await _world.StartAsync(machineA);
            machineB.Directory.Disk.Fault = static (_, path, _) => path.StartsWith("/state/raft/", StringComparison.Ordinal) ? NoSpace : 0;
            string token = a.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Manager;
            SwarmNode cut = _world.Node(machineB, o =>
            {
                o.Cluster.JoinAddress = machineA.Endpoint;
                o.Cluster.JoinToken = token;
            });
            await Assert.ThrowsAsync<SwarmException>(() => cut.StartAsync(TestContext.Current.CancellationToken));
            await cut.DisposeAsync();
            machineB.Directory.Disk.CutPower();
            machineB.Directory.Disk.Fault = null;

            SwarmNode b = await _world.StartAsync(machineB);

            await _world.WaitUntilAsync("both know each other", () =>
                b.Manager!.ManagerStatuses.Members.Count == 2 && NodeWorld.MemberOf(b, a) is not null
            );
        });

    [Fact]
    public void Joining_SavesTheResponse_BeforeTheTemporaryServerStops() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            var stops = new List<bool>();
            machineB.Transport = transport => new ObservedTransport(transport, () => stops.Add(machineB.Directory.Manager.HasState));
            SwarmNode a = await _world.StartAsync(machineA);

            await _world.JoinAsync(machineB, a, machineA, NodeRole.Manager);

            // If the new manager crashed now, without the response, the first manager could never regain quorum.
            Assert.True(Assert.Single(stops));
        });

    [Fact]
    public void JoinsUnderAnAddressWhereAnotherManagerAnswers_IsRejected_AndTheClusterGoesOn() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            SimulatedMachine machineC = _world.AddMachine("c");
            SwarmNode[] nodes = await _world.StartAsync(machineA, machineB);
            string token = nodes[0].Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Manager;

            // Machines behind NAT often share an address. Here, C uses B's address.
            SwarmNode c = _world.Node(machineC, o =>
            {
                o.Cluster.JoinAddress = machineA.Endpoint;
                o.Cluster.JoinToken = token;
                o.Addresses.Advertise = machineB.Endpoint;
            });
            SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => c.StartAsync(TestContext.Current.CancellationToken));

            Assert.Contains($"cannot be reached at {machineB.Endpoint}", e.Message, StringComparison.Ordinal);
            Assert.Equal(2, nodes[0].Manager!.ManagerStatuses.Members.Count);
            await nodes[0]
                .Client.Nodes.UpdateAsync(
                    nodes[0].NodeId,
                    s => s.Annotations.Labels["well"] = "yes",
                    TestContext.Current.CancellationToken
                );

            SwarmNode d = _world.Node(_world.AddMachine("d"), o =>
            {
                o.Cluster.JoinAddress = machineA.Endpoint;
                o.Cluster.JoinToken = token;
                o.Addresses.Advertise = machineA.Endpoint;
            });
            e = await Assert.ThrowsAsync<SwarmException>(() => d.StartAsync(TestContext.Current.CancellationToken));
            Assert.Contains("--advertise-remote-api", e.Message, StringComparison.Ordinal);

            // C and D are registered as nodes, but never ran.
            foreach (string id in new[] { c.NodeId, d.NodeId })
            {
                await nodes[0].Client.Nodes.RemoveAsync(id, cancellationToken: TestContext.Current.CancellationToken);
            }
        });

    // Managers give a restarting node extra time, but the node's own manager cannot do that.
    [Fact]
    public void LeaderStops_LeavesItsTasks_TheNextLeaderKnowsThatItRestarts() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            SimulatedMachine machineC = _world.AddMachine("c");
            SwarmNode a = await _world.StartAsync(machineA, static o => o.Cluster.IsOptional = true);
            await a.CreateClusterAsync(static _ => { }, TestContext.Current.CancellationToken);
            SwarmNode[] others =
            [
                await _world.JoinAsync(machineB, a, machineA, NodeRole.Manager),
                await _world.JoinAsync(machineC, a, machineA, NodeRole.Manager),
            ];
            await _world.WaitUntilAsync("a has a session with itself", () => a.Status.SessionManager == machineA.Endpoint);
            string id = a.NodeId;

            // The application can make this choice at shutdown.
            a.StopsTasksOnShutdown = false;
            await a.StopAsync();

            await _world.WaitUntilAsync("another manager leads", () => others.Any(n => n.Manager!.Writer.IsLeading), others);
            NodeStatus status = others.First(n => n.Manager!.Writer.IsLeading).Manager!.Writer.Committed.Get<Node>(id)!.Status;
            Assert.Equal(
                (NodeStatus.Types.State.Disconnected, StatusText.Create(StatusReason.NodeRestarting)),
                (status.State, status.Message)
            );
        });

    [Fact]
    public void OneOfThree_MadeAClusterOfItsOwn_WhileTheOthersRun_TheyGoOnWithAllTheyHave() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            await nodes[0].DisposeAsync();
            await nodes[1]
                .Client.Nodes.UpdateAsync(
                    nodes[1].NodeId,
                    s => s.Annotations.Labels["since"] = "yes",
                    TestContext.Current.CancellationToken
                );

            // The operator assumed that the other managers were lost.
            SwarmNode alone = await _world.StartAsync(machines[0], o => o.Recovery.ForceNewCluster = true);
            await _world.WaitUntilAsync("it leads alone", () =>
                alone.Manager!.Writer.IsLeading && alone.Manager.ManagerStatuses.Members.Count == 1
            );

            // Each of the other managers must connect to this one once, either to send entries as leader or to request its vote.
            foreach (SwarmNode node in nodes[1..])
            {
                SwarmNode leader = nodes[1..].Single(n => n.Manager!.Writer.IsLeading);
                Assert.True(await leader.Manager!.Membership.TransferLeadershipAsync());
                await _world.WaitUntilAsync("the other one leads", () => nodes[1..].Any(n => n != leader && n.Manager!.Writer.IsLeading));
            }

            Assert.All(nodes[1..], n =>
                Assert.Equal("yes", n.Manager!.Writer.Committed.Get<Node>(nodes[1].NodeId)!.Spec.Annotations.Labels["since"])
            );
            Assert.DoesNotContain(_world.Log, l => l.Contains("was removed from the cluster's set of managers", StringComparison.Ordinal));
        });

    [Theory]
    [InlineData("")]
    [InlineData("10.0.0.9:4242")]
    public void LogLost_CertificateLeft_JoinsAgain_AsAnotherMember(string newAddress) =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            SwarmNode lost = nodes.First(n => !n.Manager!.Writer.IsLeading);
            SwarmNode other = nodes.First(n => n != lost);
            ulong before = NodeWorld.MemberOf(lost, other)!.RaftId;
            SimulatedMachine machine = machines[Array.IndexOf(nodes, lost)];
            await lost.DisposeAsync();
            machine.Directory.Manager.Remove();
            machine.Endpoint = newAddress.Length > 0 ? newAddress : machine.Endpoint;

            // With its old Raft ID, this member could vote twice in the same term and lose entries that it acknowledged.
            SwarmNode back = await _world.StartAsync(machine);

            await _world.WaitUntilAsync("it is another member", () => NodeWorld.MemberOf(back, other) is { } now && now.RaftId != before);
            Assert.Equal(3, other.Manager!.ManagerStatuses.Members.Count);
        });

    [Fact]
    public void Promoted_NeverTakenIn_StartsAgainAsTheWorkerItWas_AndIsOneWhenDemoted() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            SwarmNode a = await _world.StartAsync(machineA);
            SwarmNode b = await _world.JoinAsync(machineB, a, machineA, NodeRole.Worker);
            await b.DisposeAsync();

            // Other nodes cannot reach this address.
            static void Unreachable(SwarmNodeOptions options) => options.Addresses.Advertise = "10.0.0.99:4242";
            b = await _world.StartAsync(machineB, Unreachable);
            await NodeWorld.SetRoleAsync(a, b, NodeRole.Manager);
            await _world.WaitUntilAsync("b is refused", () =>
                b is { Role: NodeRole.Manager, Manager: null } && b.Status.ManagerProblem.Length > 0
            );
            await b.DisposeAsync();

            b = await _world.StartAsync(machineB, Unreachable);
            Assert.Contains("cannot be reached", b.Status.ManagerProblem, StringComparison.Ordinal);
            await _world.WaitUntilAsync("its agent has a session", () => b.Status.SessionManager == machineA.Endpoint);
            await NodeWorld.SetRoleAsync(a, b, NodeRole.Worker);
            await _world.WaitUntilAsync("b is a worker", () =>
                b.Role == NodeRole.Worker && b.Status.ManagerProblem.Length == 0 && machineB.Directory.ManagerFiles.Count == 0
            );
        });

    [Fact]
    public void DemotedBeforeItReceivedTheLog_StartsAgain_AsTheWorkerItIs() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            SwarmNode a = await _world.StartAsync(machineA);
            SwarmNode b = await _world.JoinAsync(machineB, a, machineA, NodeRole.Worker);
            await b.DisposeAsync();

            // The node was promoted and joined the managers, but they removed it before it received anything from them.
            RootCA root = a.Manager!.Writer.Committed.All<Cluster>().Single().RootCa;
            var ca = new ClusterCa(TestIssuer.Instance, new CertificateKeyPair(root.CaCert, root.CaKey));
            machineB.Directory.Identity.Save(
                ca.IssueCredentials(b.NodeId, NodeRole.Manager, b.ClusterId, TimeSpan.FromHours(1), _world.Time.GetUtcNow())
            );
            var joined = new JoinResponse
            {
                RaftId = 77,
                Members =
                {
                    new RaftMember
                    {
                        RaftId = NodeWorld.MemberOf(a, a)!.RaftId,
                        NodeId = a.NodeId,
                        Addr = machineA.Endpoint,
                    },
                    new RaftMember
                    {
                        RaftId = 77,
                        NodeId = b.NodeId,
                        Addr = machineB.Endpoint,
                    },
                },
            };
            using (ManagerKeys keys = machineB.Directory.Manager.OpenKeys(null))
            {
                machineB.Directory.Manager.CreateJoined(keys, b.ClusterId, joined).Dispose();
            }

            b = await _world.StartAsync(machineB);

            await _world.WaitUntilAsync("b is a worker", () =>
                b.Role == NodeRole.Worker && b.Manager is null && machineB.Directory.ManagerFiles.Count == 0
            );
            await _world.WaitUntilAsync("b has a session with a", () => b.Status.SessionManager == machineA.Endpoint);
        });

    [Fact]
    public void AllOff_UntilTheirCertificatesExpired_StartAgain() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            RootCA root = nodes[0].Manager!.Writer.Committed.All<Cluster>().Single().RootCa;
            var ca = new ClusterCa(TestIssuer.Instance, new CertificateKeyPair(root.CaCert, root.CaKey));
            foreach ((SwarmNode node, SimulatedMachine machine) in nodes.Zip(machines))
            {
                await node.DisposeAsync();
                machine.Directory.Identity.Save(
                    ca.IssueCredentials(
                        node.NodeId,
                        NodeRole.Manager,
                        node.ClusterId,
                        TimeSpan.FromHours(1),
                        _world.Time.GetUtcNow() - TimeSpan.FromHours(3)
                    )
                );
            }

            SwarmNode[] again = await Task.WhenAll(machines.Select(machine => _world.StartAsync(machine)));

            await _world.WaitUntilAsync("they have a leader", () => again.Any(n => n.Manager!.Writer.IsLeading));
            await _world.WaitUntilAsync("they have stored new certificates", () =>
                machines.All(machine => machine.Directory.Identity.Load(null)!.NotAfter > _world.Time.GetUtcNow())
            );
        });

    [Fact]
    public void RemovalOfAManagersLog_CutOffInTheMiddle_LeavesNoManager_ThatLostItsLog() =>
        _world.Run(async () =>
        {
            SimulatedMachine machine = _world.AddMachine("a");
            SwarmNode node = await _world.StartAsync(machine);
            await node.DisposeAsync();
            int deleted = 0;
            machine.Directory.Disk.Fault = (operation, _, _) => operation == DiskOperation.Delete && ++deleted > 1 ? NoSpace : 0;
            Assert.Throws<SwarmException>(machine.Directory.Manager.Remove);
            machine.Directory.Disk.Fault = null;
            machine.Directory.Disk.CutPower();

            Assert.Equal((false, true), (machine.Directory.Manager.HasKeys, machine.Directory.Manager.HasState));
            Assert.Null(machine.Directory.Manager.LoadJoinResponse());
            machine.Directory.Manager.Remove();
            Assert.Empty(machine.Directory.ManagerFiles);
        });

    [Fact]
    public void DiskFull_EndsTheManagerSide_SaysSo_AndTheAgentGoesOn() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            SwarmNode ill = nodes.First(n => !n.Manager!.Writer.IsLeading);
            SimulatedMachine machine = machines[Array.IndexOf(nodes, ill)];

            machine.Directory.Disk.Fault = static (operation, path, _) =>
                operation is DiskOperation.Write or DiskOperation.Flush && path.Contains("/raft/", StringComparison.Ordinal) ? NoSpace : 0;
            SwarmNode well = nodes.First(n => n != ill);
            await well.Client.Nodes.UpdateAsync(
                well.NodeId,
                s => s.Annotations.Labels["more"] = "bytes",
                TestContext.Current.CancellationToken
            );

            await _world.WaitUntilAsync("its manager side has ended", () => ill.Manager is null && !ill.Status.HasManager);
            await _world.WaitUntilAsync("its agent has a session with another manager", () =>
                ill.Status.SessionManager.Length > 0 && ill.Status.SessionManager != machine.Endpoint
            );
            HealthCheckResult health = SwarmNodeHealthCheck.Check(ill.Status, HealthStatus.Unhealthy);
            Assert.Equal(HealthStatus.Unhealthy, health.Status);
            Assert.Contains("manager", health.Description, StringComparison.Ordinal);
            Assert.Equal(NodeRole.Manager, ill.Role);
            Assert.NotEmpty(machine.Directory.ManagerFiles);
        });

    [Fact]
    public void TwoOfThreeGone_TheThirdSaysWhoDoesNotAnswer_AndWhenThatIsOver() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            await nodes[1].DisposeAsync();
            await nodes[2].DisposeAsync();

            await _world.WaitUntilAsync("it warns", () =>
                Said(
                    "Warning: The cluster has had no leader since",
                    machines[1].Endpoint,
                    machines[2].Endpoint,
                    "1 of 3 managers are reachable, but at least 2 are required"
                )
            );

            await _world.StartAsync(machines[1]);
            await _world.WaitUntilAsync("it says so", () => Said("A quorum of managers is reachable again"));

            bool Said(params string[] words) => _world.Log.Any(l => words.All(w => l.Contains(w, StringComparison.Ordinal)));
        });

    [Fact]
    public void TwoOfThreeGone_ForceNewCluster_GoesOnAlone_AndTakesOthersIn() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            await nodes[1]
                .Client.Nodes.UpdateAsync(
                    nodes[1].NodeId,
                    s => s.Annotations.Labels["kept"] = "yes",
                    TestContext.Current.CancellationToken
                );
            await _world.WaitUntilAsync("b has it", () =>
                nodes[1].Manager!.Writer.Committed.Get<Node>(nodes[1].NodeId)!.Spec.Annotations.Labels.ContainsKey("kept")
            );
            foreach (SwarmNode node in nodes)
            {
                await node.DisposeAsync();
            }

            // This manager did not create the cluster, so it has the root key only in its log.
            SwarmNode alone = await _world.StartAsync(machines[1], o => o.Recovery.ForceNewCluster = true);

            await _world.WaitUntilAsync("it leads alone", () =>
                alone.Manager!.Writer.IsLeading && alone.Manager.ManagerStatuses.Members.Count == 1
            );
            Assert.Equal("yes", alone.Manager!.Writer.Committed.Get<Node>(alone.NodeId)!.Spec.Annotations.Labels["kept"]);
            SwarmNode next = await _world.JoinAsync(_world.AddMachine("d"), alone, machines[1], NodeRole.Manager);
            await _world.WaitUntilAsync("both know each other", () =>
                next.Manager!.ManagerStatuses.Members.Count == 2 && alone.Manager.ManagerStatuses.Members.Count == 2
            );
        });

    [Fact]
    public void ManagerRemoved_ButStillToBeAManager_JoinsAgain_AsAnotherMember() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            SwarmNode leader = nodes.Single(n => n.Manager!.Writer.IsLeading);
            SwarmNode other = nodes.First(n => n != leader);
            ulong before = NodeWorld.MemberOf(other, leader)!.RaftId;

            await leader.Manager!.Membership.RemoveAsync(before);

            await _world.WaitUntilAsync("it is one again", () =>
                other.Manager is not null && NodeWorld.MemberOf(other, leader) is { } now && now.RaftId != before
            );
            Assert.Equal("", other.Status.ManagerProblem);
        });

    [Fact]
    public void RemovedWhileStopped_StartsAgain_LogsItOnce_Leaves_AndJoinsAgain() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            string gone = await RemoveWhileOffAsync(nodes);

            SwarmNode back = await _world.StartAsync(machines[1]);

            await _world.WaitUntilAsync("it keeps nothing of a manager", () =>
                back.Manager is null && machines[1].Directory.ManagerFiles.Count == 0
            );
            await _world.WaitUntilAsync("its agent was refused, too", () =>
                back.Status.SessionProblem.Contains("was removed", StringComparison.Ordinal)
            );
            string said = Assert.Single(_world.Log, l => l.Contains($"node {gone} was removed from cluster", StringComparison.Ordinal));
            Assert.Contains("swarmd leave", said, StringComparison.Ordinal);
            Assert.Equal(
                "",
                string.Join('\n', _world.Log.Where(static l => l.Contains("The cluster has had no leader since", StringComparison.Ordinal)))
            );
            await back.LeaveAsync(cancellationToken: TestContext.Current.CancellationToken);
            SwarmNode fresh = await _world.JoinAsync(machines[1], nodes[0], machines[0], NodeRole.Manager);
            await _world.WaitUntilAsync("it is one of three", () => fresh.Manager!.ManagerStatuses.Members.Count == 3);
            Assert.NotEqual(gone, fresh.NodeId);
        });

    [Fact]
    public void RemovedWhileItWasOff_LeavesAtOnce_ThoughNobodyDemotesIt() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            await RemoveWhileOffAsync(await _world.StartAsync(machines));
            SwarmNode back = await _world.StartAsync(machines[1]);

            await back.LeaveAsync(cancellationToken: TestContext.Current.CancellationToken);

            Assert.Empty(machines[1].Directory.ManagerFiles);
            Assert.Null(machines[1].Directory.Identity.Load(null));
        });

    [Fact]
    public void Leave_TheLastManagerIsRejected_AnotherIsForgottenAndForgets() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            SwarmNode[] nodes = await _world.StartAsync(machineA, machineB);
            string id = nodes[1].NodeId;

            await nodes[1].LeaveAsync(cancellationToken: TestContext.Current.CancellationToken);

            Assert.Equal((SwarmNodePhase.Stopped, 0), (nodes[1].Status.Phase, machineB.Directory.ManagerFiles.Count));
            Assert.Null(machineB.Directory.Identity.Load(null));
            Assert.Empty(machineB.Directory.Identity.LoadManagers());
            SwarmManager left = nodes[0].Manager!;
            await _world.WaitUntilAsync("the other shows a worker that is down", () =>
                left.Writer.Committed.Get<Node>(id) is { Role: NodeRole.Worker, Status.State: NodeStatus.Types.State.Down }
            );
            await nodes[0].Client.Nodes.RemoveAsync(id, cancellationToken: TestContext.Current.CancellationToken);

            SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
                nodes[0].LeaveAsync(cancellationToken: TestContext.Current.CancellationToken)
            );
            Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
            Assert.Equal(SwarmNodePhase.Running, nodes[0].Status.Phase);

            await nodes[0].LeaveAsync(force: true, TestContext.Current.CancellationToken);
            Assert.Empty(machineA.Directory.ManagerFiles);
            Assert.Null(machineA.Directory.Identity.Load(null));
        });

    [Fact]
    public void Worker_StartsLongBeforeItsManager_WaitsAndJoins() =>
        _world.Run(async () =>
        {
            SimulatedMachine first = _world.AddMachine("a");
            SwarmNode manager = await _world.StartAsync(first);
            string token = manager.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Worker;
            await manager.StopAsync();
            SwarmNode worker = _world.Node(_world.AddMachine("b"), options =>
            {
                options.Cluster.JoinAddress = first.Endpoint;
                options.Cluster.JoinToken = token;
            });

            Task started = worker.StartAsync(TestContext.Current.CancellationToken);
            await Task.Delay(TimeSpan.FromMinutes(1), _world.Time);

            Assert.StartsWith("the node cannot join yet: cannot connect to", worker.Status.StateReason, StringComparison.Ordinal);
            await _world.StartAsync(first);
            await started;
        });

    // Removes the second manager from the cluster while it is stopped.
    private async Task<string> RemoveWhileOffAsync(SwarmNode[] nodes)
    {
        string id = nodes[1].NodeId;
        await nodes[1].DisposeAsync();
        await NodeWorld.SetRoleAsync(nodes[0], nodes[1], NodeRole.Worker);
        await _world.WaitUntilAsync("it was demoted", () =>
            nodes[0].Manager!.Writer.Committed.Get<Node>(id) is { Role: NodeRole.Worker } && NodeWorld.MemberOf(nodes[1], nodes[0]) is null
        );
        await nodes[0].Client.Nodes.RemoveAsync(id, force: true, TestContext.Current.CancellationToken);
        return id;
    }

    private async Task<ulong> PromoteAsync(SwarmNode leader, SwarmNode node)
    {
        await NodeWorld.SetRoleAsync(leader, node, NodeRole.Manager);
        await _world.WaitUntilAsync("it is a manager", () => node.Manager is not null && NodeWorld.MemberOf(node, leader) is not null);
        return NodeWorld.MemberOf(node, leader)!.RaftId;
    }

    /// <summary>Invokes a callback whenever a server begins to stop.</summary>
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

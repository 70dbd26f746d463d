// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Client.Tests.Networks.NetworkedCluster;

namespace Swarm.Client.Tests.Networks;

public sealed class NetworkDiagnosisTests
{
    private const string LostPort = "port 30000 - Connection refused";

    [Fact]
    public void Create_EverythingWorks_CountsAndHasNoProblem()
    {
        NetworkReport report = Diagnose(Create(3), node => []);

        Assert.Empty(report.Problems);
        Assert.Empty(report.Notes);
        Assert.Equal((3, 1, 6, 1), (report.Nodes, report.Names, report.Addresses, report.Ports));
    }

    [Fact]
    public void Create_TwoNodesDoNotReachEachOther_NamesThePortAndBothAddresses()
    {
        NetworkProblem problem = Assert.Single(Diagnose(Create(3), node => node switch
                {
                    1 => [Lost(TaskAddress(2)), Lost(BalancerAddress(2))],
                    2 => [Lost(TaskAddress(1)), Lost(BalancerAddress(1))],
                    _ => [],
                }).Problems);

        Assert.Equal("tasks on node-1 and node-2 cannot reach each other", problem.Description);
        MessageAssert.Mentions(problem.Owner, "firewalls", "node-1 and node-2");
        MessageAssert.Mentions(problem.Advice, "UDP port 4789", "192.0.2.1", "192.0.2.2", "both directions");
        Assert.Null(problem.TaskToReplace);
    }

    [Fact]
    public void Create_OneDirectionIsLost_NamesTheSenderFirst()
    {
        NetworkProblem problem = Assert.Single(
            Diagnose(Create(2), node => node == 2 ? [Lost(TaskAddress(1)), Lost(BalancerAddress(1))] : []).Problems
        );

        Assert.Equal("tasks on node-2 cannot reach tasks on node-1", problem.Description);
    }

    [Fact]
    public void Create_OneTaskRespondsToNobody_ReplacesIt()
    {
        NetworkProblem problem = Assert.Single(Diagnose(Create(3), node => [Lost(TaskAddress(2))]).Problems);

        MessageAssert.Mentions(problem.Description, "task web.2.t2", "node-2", "lost network connectivity");
        Assert.Equal("t2", problem.TaskToReplace);
    }

    [Fact]
    public void Create_OneTaskRespondsOnlyToSomeNodes_BlamesTheOthers()
    {
        NetworkProblem problem = Assert.Single(Diagnose(Create(3), node => node == 3 ? [Lost(TaskAddress(2))] : []).Problems);

        MessageAssert.Mentions(problem.Description, "node-3 cannot reach", "web.2.t2", "node-2", "can reach other tasks");
        Assert.Equal("the administrator of node-3", problem.Owner);
        Assert.Null(problem.TaskToReplace);
    }

    [Fact]
    public void Create_ContainerOfAUserRespondsToNobody_IsNotReplaced()
    {
        NetworkSnapshot state = Create(3);
        ClusterTask container = state.Tasks[1];
        container.ServiceId = "";
        container.Spec = new TaskSpec { Attachment = new NetworkAttachmentSpec() };
        container.Status.Container = new ContainerStatus { ContainerId = "13f106a1b2c3d4e5f6" };

        NetworkProblem problem = Assert.Single(Diagnose(state, node => [Lost(TaskAddress(2))]).Problems);

        MessageAssert.Mentions(problem.Description, "container 13f106a1b2c3", "node-2", "lost network connectivity");
        MessageAssert.Mentions(problem.Advice, "docker restart", "node-2");
        Assert.Null(problem.TaskToReplace);
    }

    [Fact]
    public void Create_KernelsWithoutEsp_AreTheOnlyProblems()
    {
        const string NoEsp = "this kernel does not support ESP, which encrypted networks need. Load its modules";

        NetworkReport report = Diagnose(AddEncryptedNetwork(Create(2)), node =>
            [$"node networks cannot-encrypt {NoEsp}", Lost(EncryptedAddress(3 - node))]
        );

        Assert.Equal([$"node-1 reports: {NoEsp}", $"node-2 reports: {NoEsp}"], report.Problems.Select(static p => p.Description));
    }

    [Fact]
    public void Create_OnlyEncryptedPacketsAreLost_NamesTheProtocol()
    {
        NetworkProblem problem = Assert.Single(
            Diagnose(AddEncryptedNetwork(Create(2)), node => [Lost(EncryptedAddress(3 - node))]).Problems
        );

        MessageAssert.Mentions(problem.Description, "node-1 and node-2", "each other", "encrypted");
        MessageAssert.Mentions(problem.Advice, "protocol 50 (ESP)", "192.0.2.1", "192.0.2.2", "both directions");
    }

    [Fact]
    public void Create_NetworkWithoutFreeAddress_IsAProblemOfTheCluster()
    {
        var skipped = new SkippedNetwork(Front, "network front has no free address. Remove tasks from this network");

        NetworkReport report = NetworkDiagnosis.Create(Create(1).Without(Front), [], [], [], [skipped]);

        Assert.Equal(
            new NetworkProblem(
                "network front has no free address, so it was not checked",
                "a cluster operator",
                "remove tasks from this network"
            ),
            Assert.Single(report.Problems)
        );
        Assert.Empty(report.Notes);
    }

    [Fact]
    public void Create_NodesWaitForTheManagers_AreNotBlamed()
    {
        NetworkSnapshot state = Create(2);
        NodeCheckResults[] waiting =
        [
            .. state.Nodes.Select(static n => new NodeCheckResults(n, "no suitable node", []) { IsWaiting = true }),
        ];

        NetworkProblem problem = Assert.Single(NetworkDiagnosis.Create(state, [Front], waiting, []).Problems);

        MessageAssert.Mentions(problem.Description, "node-1, node-2", "cannot check", "no suitable node");
        Assert.Equal("a cluster operator", problem.Owner);
    }

    [Fact]
    public void Create_LargePacketsAreLost_GivesTheSizeForNewNetworks()
    {
        NetworkProblem problem = Assert.Single(
            Diagnose(Create(2), node =>
                node == 1
                    ?
                    [
                        $"address {TaskAddress(2)} 1404 larger packets are lost",
                        $"address {BalancerAddress(2)} 1400 larger packets are lost",
                    ]
                    : []
            ).Problems
        );

        MessageAssert.Mentions(problem.Description, "1400 bytes", "node-1 and node-2");
        Assert.EndsWith("--opt com.docker.network.driver.mtu=1450", problem.Advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Create_OnlySmallPacketsArrive_SuggestsNoNewNetworks()
    {
        NetworkProblem problem = Assert.Single(
            Diagnose(Create(2), node => node == 1 ? [$"address {TaskAddress(2)} 568 larger packets are lost"] : []).Problems
        );

        MessageAssert.Mentions(problem.Advice, "larger packets");
        Assert.DoesNotContain("mtu=", problem.Advice, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("name web.front -", "tasks on node-1 cannot resolve these names: web.front")]
    [InlineData("name web.front 10.0.1.9", "tasks on node-1 resolve web.front to 10.0.1.9 instead of 10.0.1.2")]
    [InlineData("name web.front - no response", "tasks on node-1 cannot resolve names: no response")]
    public void Create_NameIsWrong_SaysWhatTheNodeFinds(string result, string description)
    {
        NetworkProblem problem = Assert.Single(Diagnose(Create(2), node => node == 1 ? [result] : []).Problems);

        Assert.Equal(description, problem.Description);
        Assert.Equal("the administrator of node-1", problem.Owner);
    }

    [Fact]
    public void Create_OtherServiceUsesTheNameAsAlias_ExpectsTheAddressesOfBoth()
    {
        NetworkSnapshot state = Create(1);
        Api.Objects.Service other = state.Services[0].Clone();
        other.Id = "other-id";
        other.Spec.Annotations.Name = "other";
        other.Endpoint.VirtualIps[0].Addr = "10.0.1.3/24";
        other.Spec.Task.Networks.Add(new NetworkAttachmentConfig { Target = Front.Id, Aliases = { "web" } });
        ClusterTask task = state.Tasks[0].Clone();
        task.Id = "other-task";
        task.ServiceId = other.Id;
        state = state with { Services = [.. state.Services, other], Tasks = [.. state.Tasks, task] };

        NetworkReport report = Diagnose(state, node => ["name web.front 10.0.1.2,10.0.1.3", "name other.front 10.0.1.3"]);

        Assert.Empty(report.Problems);
    }

    [Fact]
    public void Create_ServiceAcceptsNoConnections_IsAProblemOfItsOwner()
    {
        const string Refused = $"connection {VirtualAddress}:80 - Connection refused";

        NetworkProblem problem = Assert.Single(Diagnose(Create(2), node => [Refused]).Problems);

        MessageAssert.Mentions(problem.Description, "web.front", "not accepting", "port 80");
        MessageAssert.Mentions(problem.Owner, "owner", "service web");
        Assert.Contains("not only on 127.0.0.1", problem.Advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Create_PublishedPortIsOpenOnlyOnTheNodeItself_IsAFirewall()
    {
        NetworkProblem problem = Assert.Single(Diagnose(Create(3), node => [], closedPorts: [2]).Problems);

        MessageAssert.Mentions(problem.Description, "port 30000 of web", "responds on node-2", "not to this machine");
        Assert.Equal("allow TCP port 30000", problem.Advice);
    }

    [Fact]
    public void Create_PublishedPortIsClosedOnOneNode_IsAProblemOfThisNode()
    {
        NetworkProblem problem = Assert.Single(Diagnose(Create(3), node => node == 2 ? [LostPort] : [], closedPorts: [2]).Problems);

        MessageAssert.Mentions(problem.Description, "port 30000 of web", "not responding on node-2", "refused");
        Assert.Equal("the administrator of node-2", problem.Owner);
    }

    [Fact]
    public void Create_PublishedPortIsClosedEverywhere_IsAProblemOfTheService()
    {
        NetworkProblem problem = Assert.Single(Diagnose(Create(2), node => [LostPort], closedPorts: [1, 2]).Problems);

        MessageAssert.Mentions(problem.Description, "port 30000 of web", "any node", "refused");
        MessageAssert.Mentions(problem.Owner, "owner", "service web");
    }

    [Theory]
    [InlineData(2, "port 30000 of web is not published because no node has the address 198.51.100.9")]
    [InlineData(1, "port 30000 of web is not accepting connections on any node: no response")]
    public void Create_PortOfAnAddressDoesNotRespond_SaysWhetherANodeHasTheAddress(int withoutAddress, string description)
    {
        NetworkSnapshot state = Create(2);
        PortConfig port = state.Services[0].Endpoint.Ports[0];
        state.Services[0].Spec.Annotations.Labels[PublishOptions.LabelOf(port)] = "address=198.51.100.9";
        foreach (Api.Objects.Node node in state.Nodes.Take(withoutAddress))
        {
            node.Description.Engine.Labels[NodeProblems.GetPortLabel(port.PublishedPort, "tcp")] = NodeProblems.NoPortAddress;
        }

        PublishedPortTarget target = Assert.Single(NetworkCheckPlan.GetPorts(state));
        NetworkReport report = NetworkDiagnosis.Create(
            state,
            [Front],
            [Results(state, 1), Results(state, 2)],
            [new PublishedPortResult(target, "no response")]
        );

        Assert.Equal(description, Assert.Single(report.Problems).Description);
    }

    [Fact]
    public void Create_TaskWaitsForAnAddress_GivesTheReasonOfTheManagers()
    {
        NetworkSnapshot state = Create(1);
        ClusterTask waiting = TestObjects.Task("t9", state.Services[0], 9, TaskState.New, node: "");
        waiting.Status.Message = "the network front has no free address";

        NetworkProblem problem = Assert.Single(Diagnose(state with { Tasks = [.. state.Tasks, waiting] }, node => []).Problems);

        MessageAssert.Mentions(problem.Description, "web cannot start", "network front", "no free address");
    }

    [Fact]
    public void Create_NodeCannotConnectItsTask_GivesTheReasonOfTheNode()
    {
        NetworkSnapshot state = Create(1);
        var failed = new NodeCheckResults(state.Nodes[0], "this kernel has no module vxlan", []);

        NetworkReport report = NetworkDiagnosis.Create(state, [Front], [failed], []);

        MessageAssert.Mentions(Assert.Single(report.Problems).Description, "node-1 cannot check", "no module vxlan");
        Assert.Equal(0, report.Nodes);
    }

    [Fact]
    public void Create_NodeReportsAnError_IsAProblemOfThisNode()
    {
        NetworkReport report = Diagnose(Create(2), node => node == 2 ? ["node networks - Another program uses a port."] : []);

        NetworkProblem problem = Assert.Single(report.Problems);

        Assert.Equal("node-2 reports: Another program uses a port", problem.Description);
    }

    [Fact]
    public void Create_DockerEngine_IsANote()
    {
        NetworkSnapshot state = Create(2);
        state.Nodes[1].Description.Engine.Plugins.Clear();

        NetworkReport report = NetworkDiagnosis.Create(state, [Front], [Results(state, 1)], []);

        Assert.Empty(report.Problems);
        Assert.StartsWith("node-2 cannot check networks", Assert.Single(report.Notes), StringComparison.Ordinal);
    }

    [Fact]
    public void Create_SecondNodeOnTheSameMachine_IsANoteWithItsReason()
    {
        NetworkSnapshot state = Create(2);
        state.Tasks[1].DesiredState = TaskState.Shutdown;
        EngineDescription engine = state.Nodes[1].Description.Engine;
        engine.Plugins.Clear();
        engine.Labels[NodeProblems.NetworkLabel] = "another node on this machine already connects tasks. One node is sufficient.";

        NetworkReport report = NetworkDiagnosis.Create(state, [Front], [Results(state, 1, Lost(BalancerAddress(2)))], []);

        Assert.Empty(report.Problems);
        Assert.StartsWith(
            "node-2 cannot check networks: another node on this machine already connects tasks. Published",
            Assert.Single(report.Notes),
            StringComparison.Ordinal
        );
        Assert.Equal("node-1", Assert.Single(NetworkCheckPlan.GetPorts(state)).Place);
    }

    [Fact]
    public void Create_PublishedUdpPort_IsANote()
    {
        NetworkSnapshot state = Create(1);
        state
            .Services[0]
            .Endpoint.Ports.Add(
                new PortConfig
                {
                    Protocol = PortConfig.Types.Protocol.Udp,
                    PublishedPort = 30053,
                    TargetPort = 53,
                }
            );

        Assert.EndsWith(
            "only TCP ports can be probed: 30053/udp of web",
            Assert.Single(Diagnose(state, node => []).Notes),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(
        "",
        "these nodes cannot preserve client addresses: node-2 (an older version), node-3 (needs nftables), node-4 (a Docker Engine in "
            + "swarm mode)"
    )]
    [InlineData("local", "these nodes cannot preserve client addresses: node-4 (a Docker Engine in swarm mode)")]
    [InlineData("keep-address=false", "keep-address=false is set")]
    public void Create_TranslatedAddresses_AreANoteWithTheReason(string options, string reason)
    {
        NetworkSnapshot state = Create(4);
        state.Services[0].Spec.Annotations.Labels["swarm.ext.v1.publish.80-tcp"] = options;
        state.Nodes[1].Description.Engine.Labels.Clear();
        state.Nodes[2].Description.Engine.Labels[ClientAddresses.Label] = "needs nftables";
        state.Nodes[3].Description.Engine = new EngineDescription { Plugins = { NetworkObjects.DescribeDriver(NetworkObjects.Overlay) } };

        NetworkReport report = NetworkDiagnosis.Create(state, [Front], [], []);

        Assert.Empty(report.Problems);
        Assert.Contains($"client addresses are translated for 30000/tcp of web because {reason}", report.Notes);
    }

    [Fact]
    public void Create_TasksWithOtherRoutes_AreNotes()
    {
        NetworkSnapshot state = Create(1);
        Api.Objects.Network lan = Front.Clone();
        lan.DriverState = new Driver { Name = "macvlan" };
        lan.Ipam = new IPAMOptions { Configs = { new IPAMConfig { Subnet = "192.0.2.0/24" } } };
        state
            .Tasks[0]
            .Networks.Add([new Api.Objects.NetworkAttachment { Network = Ingress }, new Api.Objects.NetworkAttachment { Network = lan }]);

        MessageAssert.EachMentions(
            NetworkDiagnosis.Create(state, [Front], [], []).Notes,
            ["30000/tcp of web", "network front", "macvlan"],
            ["192.0.2.0/24", "cluster network", "node-1"]
        );
    }

    private static string Lost(string address) => $"address {address} - no response";

    private static string EncryptedAddress(int node) => $"10.0.0.{10 + node}";

    // Every check includes the ingress network, which can also be encrypted.
    private static NetworkSnapshot AddEncryptedNetwork(NetworkSnapshot state)
    {
        Api.Objects.Network network = Ingress.Clone();
        network.Spec.DriverConfig = new Driver { Name = NetworkObjects.Overlay, Options = { [NetworkObjects.EncryptedOption] = "" } };
        for (int i = 0; i < state.Tasks.Count; i++)
        {
            state
                .Tasks[i]
                .Networks.Add(new Api.Objects.NetworkAttachment { Network = network, Addresses = { EncryptedAddress(i + 1) + "/24" } });
        }

        return state;
    }

    private static NetworkReport Diagnose(NetworkSnapshot state, Func<int, string[]> results, int[]? closedPorts = null)
    {
        NodeCheckResults[] nodes = [.. state.Nodes.Select((_, i) => Results(state, i + 1, results(i + 1)))];
        PublishedPortResult[] ports =
        [
            .. NetworkCheckPlan
                .GetPorts(state)
                .Select(p => new PublishedPortResult(p, closedPorts?.Contains(p.NodeId[1] - '0') == true ? "refused" : "")),
        ];
        return NetworkDiagnosis.Create(state, [Front], nodes, ports);
    }
}

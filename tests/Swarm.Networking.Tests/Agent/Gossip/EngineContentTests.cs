// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Agent.Networking.Tests.Mapping;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using static Swarm.Agent.Networking.Tests.Mapping.Cluster;

namespace Swarm.Agent.Networking.Tests.Gossip;

/// <summary>Tests how containers on Docker Engines become part of a node's networks.</summary>
public sealed class EngineContentTests
{
    [Fact]
    public void TaskOfAnEngine_GivesTheSameNetworksAsTaskOfANode()
    {
        NetworkChange[] own = [BackNetwork(), IngressNetwork(), WebService(), NodeItem(1), Web(1, 1)];
        NetworkContent withEngine = Content(own);
        withEngine.SetEngines(Receive());

        string expected = Describe(Content([.. own, NodeItem(2), Web(2, 2)]));
        Assert.Contains("10.0.1.12", expected, StringComparison.Ordinal);
        Assert.Equal(expected, Describe(withEngine));
    }

    [Fact]
    public void SavedContent_RestoresTheEngines_IfTheExchangeIsStillEnabled()
    {
        NodeState first = CreateState(1, isEnabled: true);
        first.SetEngines(Receive());
        NetworkChanges saved = first.GetContent()!;

        NodeState enabled = CreateState(1, isEnabled: true),
            disabled = CreateState(1, isEnabled: false);
        enabled.Load(saved);
        disabled.Load(saved);

        Assert.Equal((true, false), (enabled.HasEngines, disabled.HasEngines));
        Assert.Equal(saved, enabled.GetContent());
        Assert.Equal(["task1"], disabled.GetLocalContent()!.Tasks.Select(static t => t.Id));
        Assert.Equal(enabled.GetLocalContent()!.Engines, first.GetLocalContent()!.Engines);
    }

    [Fact]
    public void InternalTask_ForgottenByTheManagers_StaysInternalAfterARestart()
    {
        NetworkChange back = BackNetwork();
        back.Network.Network.Spec.Internal = true;
        NetworkContent content = Content(back, IngressNetwork(), WebService(), NodeItem(1));
        LocalTask task = LocalTask.Create(TaskObject(1, IngressNetwork(), back), "test-task1")!;
        var container = new ContainerEndpoint("e2", Ingress, "task2", [IPAddress.Parse("10.0.0.12")], "swc2") { IsInternal = true };

        var endpoints = new DesiredNetworks().Create(content, Settings, [task], [container]).Networks.SelectMany(static n => n.Endpoints);

        Assert.Equal([true, true, true], endpoints.Select(static e => e.IsInternal));
    }

    [Fact]
    public void TaskThatStops_IsNotOffered_BeforeTheManagersKnowIt()
    {
        NodeState state = CreateState(2, isEnabled: true);

        state.Stop("task2");

        Assert.Equal(NetworkTask.Types.State.Draining, state.GetLocalContent()!.Tasks.Single().State);
    }

    /// <summary>Returns what node 1 learns about node 2 when they only know each other through gossip.</summary>
    private static IReadOnlyList<NetworkChange> Receive() =>
        DockerTables.ToItems(
            DockerTables.ToEntries("second", CreateState(2, isEnabled: true).GetLocalContent()!),
            CreateState(1, isEnabled: true).GetLocalContent()!
        );

    private static NodeState CreateState(int node, bool isEnabled)
    {
        var options = new NodeNetworksOptions { StateDirectory = "/unused", HasDockerGossip = isEnabled };
        var state = new NodeState(options, TimeProvider.System);
        state.Configure(
            new Node
            {
                Id = $"n{node}",
                Status = new NodeStatus { Addr = $"192.168.60.{node}" },
            }
        );
        NetworkChange[] items = [BackNetwork(), IngressNetwork(), WebService(), NodeItem(node), Web(node, node)];
        (items[0].Network.BalancerAddresses[0], items[1].Network.BalancerAddresses[0]) = (
            $"10.0.1.{200 + node}/24",
            $"10.0.0.{200 + node}/24"
        );
        state.Update(Message(1, items));
        return state;
    }

    private static string Describe(NetworkContent content)
    {
        LocalTask task = LocalTask.Create(TaskObject(1, IngressNetwork(), BackNetwork()), "test-task1")!;
        return DesiredText.Of(new DesiredNetworks().Create(content, Settings, [task], []));
    }
}

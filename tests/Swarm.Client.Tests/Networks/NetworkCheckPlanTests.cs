// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Client.Tests.Networks.NetworkedCluster;

namespace Swarm.Client.Tests.Networks;

public sealed class NetworkCheckPlanTests
{
    [Fact]
    public void CreateChecks_ServiceWithAVirtualAddress_ChecksNamePortsAndAllAddresses() =>
        Assert.Equal(
            [
                "node networks",
                "name web.front",
                "connection 10.0.1.2:80",
                "port 30000",
                "address 10.0.1.11",
                "address 10.0.1.12",
                "address 10.0.1.201",
                "address 10.0.1.202",
            ],
            NetworkCheckPlan.CreateChecks(Create(2), [Front]).Select(static c => c.ToString())
        );

    [Fact]
    public void CreateChecks_StoppedTask_IsNotChecked()
    {
        NetworkSnapshot state = Create(2);
        state.Tasks[1].DesiredState = TaskState.Shutdown;

        Assert.DoesNotContain(NetworkCheckPlan.CreateChecks(state, [Front]), static c => c.Target == TaskAddress(2));
    }

    [Theory]
    [InlineData(TaskState.New, "", false)]
    [InlineData(TaskState.New, "network front has no free address", true)]
    [InlineData(TaskState.Running, "", false)]
    [InlineData(TaskState.Complete, "", true)]
    public void HasFinished_TaskOfACheck_DoesNotWaitForMissingAddresses(TaskState state, string reason, bool hasEnded)
    {
        ClusterTask task = Create(1).Tasks[0];
        task.Status.State = state;
        task.Status.Err = reason;

        Assert.Equal(hasEnded, NetworkCheckPlan.HasFinished(task));
    }

    [Fact]
    public void GetPorts_PortOfAllNodes_HasOneTargetForEachNode() =>
        Assert.Equal(
            ["node-1 192.0.2.1:30000", "node-2 192.0.2.2:30000"],
            NetworkCheckPlan.GetPorts(Create(2)).Select(static p => $"{p.Place} {p.EndPoint}")
        );

    [Theory]
    [InlineData("0.0.0.0")]
    [InlineData("::")]
    public void GetPorts_AllAddressesAsHostAddress_HasOneTargetForEachNode(string address)
    {
        NetworkSnapshot state = Create(2);
        state.Services[0].Spec.Annotations.Labels[PublishOptions.LabelOf(state.Services[0].Endpoint.Ports[0])] = "address=" + address;

        Assert.Equal(["node-1", "node-2"], NetworkCheckPlan.GetPorts(state).Select(static p => p.Place));
    }

    [Fact]
    public void GetPorts_LocalPort_IsOpenOnlyOnNodesWithATask()
    {
        NetworkSnapshot state = Create(2);
        PortConfig port = state.Services[0].Endpoint.Ports[0];
        state.Services[0].Spec.Annotations.Labels[PublishOptions.LabelOf(port)] = new PublishOptions { IsLocal = true }.ToString();
        state.Tasks[0].Status.State = TaskState.Failed;

        Assert.Equal("node-2", Assert.Single(NetworkCheckPlan.GetPorts(state)).Place);
        Assert.DoesNotContain(NetworkCheckPlan.CreateChecks(state, [Front]), static c => c.Kind == NetworkCheckKind.Port);
    }

    [Fact]
    public void GetPorts_PortInHostModeWithoutNumber_UsesTheReportedPort()
    {
        NetworkSnapshot state = Create(1);
        PortConfig port = state.Services[0].Endpoint.Ports[0];
        port.PublishMode = PortConfig.Types.PublishMode.Host;
        port.PublishedPort = 0;
        state.Tasks[0].Status.PortStatus = new PortStatus
        {
            Ports =
            {
                new PortConfig { TargetPort = 80, PublishedPort = 49153 },
            },
        };

        Assert.Equal(49153, Assert.Single(NetworkCheckPlan.GetPorts(state)).EndPoint.Port);
    }

    [Fact]
    public void CreateService_JoinsAllNetworks_AndNeverRestarts()
    {
        ServiceSpec spec = NetworkCheckPlan.CreateService(Create(1), [Front], [new NetworkCheck(NetworkCheckKind.Name, "web.front")]);

        Assert.Equal(ServiceSpec.ModeOneofCase.Global, spec.ModeCase);
        Assert.Equal([Front.Id], spec.Task.Networks.Select(static n => n.Target));
        Assert.Equal(RestartPolicy.Types.RestartCondition.None, spec.Task.Restart.Condition);
        Assert.Equal(RuntimeNames.NetworkCheck, spec.Task.Generic.Kind);
        Assert.Equal(["name web.front"], spec.Task.Generic.Payload.Unpack<InProcessSpec>().Args);
        Assert.Empty(spec.Endpoint?.Ports ?? []);
    }

    [Fact]
    public void CreateService_TaskPublishesAPort_AlsoJoinsTheNetworkForPublishedPorts()
    {
        NetworkSnapshot state = Create(1);
        Assert.False(NetworkCheckPlan.HasNetworks(state, []));
        state.Tasks[0].Networks.Add(new NetworkAttachment { Network = Ingress, Addresses = { "10.0.0.9/24" } });

        ServiceSpec spec = NetworkCheckPlan.CreateService(state, [], NetworkCheckPlan.CreateChecks(state, []));

        // The managers attach a task to the ingress network only if it has a published port.
        Assert.Equal(PortConfig.Types.PublishMode.Ingress, Assert.Single(spec.Endpoint.Ports).PublishMode);
        Assert.Contains("address 10.0.0.9", spec.Task.Generic.Payload.Unpack<InProcessSpec>().Args);
        Assert.True(NetworkCheckPlan.HasNetworks(state, []));
    }

    [Fact]
    public void SelectNetworks_UnknownName_IsRejected()
    {
        var options = new NetworkDoctorOptions { Networks = { "front", "back" } };

        SwarmException error = Assert.Throws<SwarmException>(() => NetworkCheckPlan.SelectNetworks(Create(1), options));

        Assert.Equal(SwarmErrorCode.NotFound, error.Code);
        Assert.Contains("back", error.Message, StringComparison.Ordinal);
    }

    // Tasks do not resolve names on this network, and every check already covers its addresses and ports.
    [Fact]
    public void SelectNetworks_NetworkForPublishedPorts_HasNoChecksOfItsOwn() =>
        Assert.Empty(NetworkCheckPlan.SelectNetworks(Create(1), new NetworkDoctorOptions { Networks = { "ingress" } }));

    [Fact]
    public void SelectNetworks_WithoutNames_AreTheUsedNetworksWithoutIngress() =>
        Assert.Equal(Front, Assert.Single(NetworkCheckPlan.SelectNetworks(Create(1), new NetworkDoctorOptions())));

    [Fact]
    public void Plan_TaskOfADockerEngine_IsNotExpectedOnOtherNodes()
    {
        NetworkSnapshot state = Create(3);
        state.Nodes[2].Description.Engine.Plugins.RemoveAt(1);
        foreach (ClusterTask task in state.Tasks.Take(2))
        {
            task.Status.State = TaskState.Complete;
        }

        Assert.Equal("node-3", Assert.Single(NetworkCheckPlan.GetPorts(state)).Place);
        Assert.Empty(NetworkCheckPlan.SelectNetworks(state, new NetworkDoctorOptions()));
    }

    [Fact]
    public void Summarize_SomeConnectionsFail_CountsThem()
    {
        Assert.Equal("", PublishedPortProbe.Summarize(["", ""]));
        Assert.Equal("refused", PublishedPortProbe.Summarize(["refused", "refused"]));
        Assert.Equal("1 of 3 connections failed (refused)", PublishedPortProbe.Summarize(["", "refused", ""]));
    }
}

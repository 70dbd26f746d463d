// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using System.Net;
using Docker.DotNet.Models;
using Swarm.Runtime.Docker.Networks;
using Swarm.Runtime.Internal;
using NetworkSpec = Swarm.Api.NetworkSpec;

namespace Swarm.Runtime.Docker.Tests.Networks;

public class EngineNetworkPlannerTests
{
    private static readonly ContainerNetwork _back = ClusterNetworks.Of("back", 1);

    [Fact]
    public void Plan_MissingNetwork_IsCreatedWithItsSettings()
    {
        ContainerNetwork both = _back with { Subnets = [.. _back.Subnets, IPNetwork.Parse("fd00::/64")], IsInternal = true };
        EngineNetworkPlan plan = Plan(both);

        Assert.Equal(("back", (string?)null), (plan.Name, plan.Replaces));
        NetworksCreateParameters create = plan.Create;
        Assert.Equal(("back", "swarm-n1", true, true), (create.Name, create.Driver, create.Internal, create.EnableIPv6!.Value));
        Assert.Equal("back-id", create.Options["id"]);
        Assert.Equal("default", create.IPAM.Driver);
        Assert.Null(create.IPAM.Options);
        Assert.Equal([("10.0.1.0/24", "10.0.1.1"), ("fd00::/64", "")], create.IPAM.Config.Select(static c => (c.Subnet, c.Gateway)));
        Assert.Equal(("node", "back-id"), (create.Labels["swarm.owner.node.id"], create.Labels["swarm.ext.v1.network.id"]));
    }

    [Fact]
    public void Plan_OwnAddressDriver_GetsTheOptions() =>
        Assert.Equal("back-id", Plan(_back with { AddressDriver = "swarm-n1" }).Create.IPAM.Options["id"]);

    [Fact]
    public void Plan_ExistingNetwork_IsUsedForEveryAddress()
    {
        NetworkResponse existing = Created(_back);

        Assert.Equal(
            new EngineNetworkPlan("back"),
            Plan(_back with { Addresses = [IPAddress.Parse("10.0.1.9")], DnsServers = [] }, existing)
        );
    }

    [Fact]
    public void Plan_OtherSettings_ReplaceTheNetworkOrUseASecondName()
    {
        NetworkResponse old = Created(_back);
        ContainerNetwork changed = _back with { Subnets = [IPNetwork.Parse("10.0.7.0/24")] };

        EngineNetworkPlan plan = Plan(changed, old);
        Assert.Equal(("back", "old"), (plan.Name, plan.Replaces));
        plan = EngineNetworkPlanner.Plan(changed, "node", [old], new HashSet<string> { "old" });
        Assert.Equal(("back-swarm-n1", (string?)null), (plan.Name, plan.Replaces));
        Assert.Equal("back-swarm-n1", plan.Create.Name);
    }

    [Fact]
    public void Plan_SecondName_IsOnlyForTasksWhenTheRightNameIsFree()
    {
        ContainerNetwork users = _back with { IsAttachable = true };
        ContainerNetwork task = users with { Addresses = [IPAddress.Parse("10.0.1.9")] };
        NetworkResponse renamed = Created(_back);
        renamed.ID = "renamed";
        renamed.Name = "back-swarm-n1";
        NetworkResponse old = Created(ClusterNetworks.Of("back", 7));

        Assert.Equal(new EngineNetworkPlan("back-swarm-n1"), Plan(task, renamed, old));
        Assert.Equal(
            new EngineNetworkPlan("back-swarm-n1"),
            EngineNetworkPlanner.Plan(users, "node", [renamed, old], new HashSet<string> { "old" })
        );
        Assert.Equal(("back", "old"), (Plan(users, renamed, old).Name, Plan(users, renamed, old).Replaces));
        Assert.Equal("back", Plan(users, renamed).Create.Name);

        NetworkResponse right = Created(_back);
        Assert.Equal(new EngineNetworkPlan("back"), Plan(users, renamed, right));
        Assert.Equal(new EngineNetworkPlan("back-swarm-n1"), Plan(task, right, renamed));
    }

    [Fact]
    public void Plan_NetworksOfOthers_AreNeverReplaced()
    {
        NetworkResponse users = new() { ID = "u", Name = "back" };
        NetworkResponse otherNodes = Created(_back, "other");

        Assert.Equal(("back-swarm-n1", (string?)null), (Plan(_back, users).Name, Plan(_back, users).Replaces));
        Assert.Equal(("back-swarm-n1", (string?)null), (Plan(_back, otherNodes).Name, Plan(_back, otherNodes).Replaces));
        TaskControllerException error = Assert.Throws<TaskControllerException>(() =>
            Plan(_back, users, new NetworkResponse { ID = "v", Name = "back-swarm-n1" })
        );
        Assert.Contains("other networks named back and back-swarm-n1", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Plan_DriverOfTheEngine_KeepsTheNetworksOfUsers()
    {
        NetworkResponse users = new()
        {
            ID = "u",
            Name = "back",
            Driver = "bridge",
        };
        ContainerNetwork local = new("id", "back", "bridge", []) { Definition = new NetworkSpec() };

        Assert.Equal(("back-node", (string?)null), (Plan(local, users).Name, Plan(local, users).Replaces));
        users.Labels = new Dictionary<string, string> { ["swarm.owner.node.id"] = "another-node" };
        Assert.Equal(("back-node", (string?)null), (Plan(local, users).Name, Plan(local, users).Replaces));
        users.Labels[EngineNetworkPlanner.IdLabel] = local.Id;
        Assert.Equal(("back", "u"), (Plan(local, users).Name, Plan(local, users).Replaces));
    }

    [Fact]
    public void Plan_SettingsOfTheNode_AreCopied()
    {
        ContainerNetwork local = new("id", "lan", "macvlan", []) { Definition = new NetworkSpec { Network = "settings" } };
        var source = new NetworkResponse
        {
            Name = "settings",
            ConfigOnly = true,
            Options = new Dictionary<string, string> { ["parent"] = "eth0" },
            IPAM = new IPAM { Config = [new IPAMConfig { Subnet = "192.168.1.0/24", IPRange = "192.168.1.64/28" }] },
        };

        NetworksCreateParameters create = Plan(local, source).Create;
        Assert.Equal(("eth0", "192.168.1.64/28"), (create.Options["parent"], create.IPAM.Config[0].IPRange));
        TaskControllerException error = Assert.Throws<TaskControllerException>(() => Plan(local));
        Assert.Contains("docker network create --config-only settings", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Plan_NetworkOfAnEarlierCluster_IsReplaced()
    {
        NetworkResponse earlier = Created(_back, "earlier-id-of-this-node");
        earlier.Driver = "swarm-n1";

        Assert.Equal(("back", "old"), (Plan(_back, earlier).Name, Plan(_back, earlier).Replaces));
    }

    [Theory]
    [InlineData("swarm-n2", "swarm-n1")]
    [InlineData("bridge", "default")]
    public void Plan_SubnetInUse_IsSharedOnlyWithAnotherClustersOverlay(string otherDriver, string addressDriver)
    {
        NetworkResponse other = Created(_back, "another-node");
        other.Driver = otherDriver;
        other.IPAM = Plan(_back).Create.IPAM;

        EngineNetworkPlan plan = Plan(_back, other);

        Assert.Null(plan.Replaces);
        Assert.Equal(addressDriver, plan.Create.IPAM.Driver);
    }

    private static EngineNetworkPlan Plan(ContainerNetwork network, params NetworkResponse[] existing) =>
        EngineNetworkPlanner.Plan(network, "node", existing, new HashSet<string>());

    private static NetworkResponse Created(ContainerNetwork network, string node = "node")
    {
        NetworksCreateParameters create = EngineNetworkPlanner.Plan(network, node, [], new HashSet<string>()).Create;
        return new NetworkResponse
        {
            ID = "old",
            Name = create.Name,
            Labels = create.Labels,
        };
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the network commands against a real control service.</summary>
public sealed class NetworkCommandTests
{
    [Fact]
    public async Task Create_AllFlags_AreInTheSpec()
    {
        await using TestManager manager = await TestManager.StartAsync();

        CtlResult created = await manager.CtlAsync(
            "network",
            "create",
            "back",
            "--subnet",
            "10.5.0.0/24",
            "--subnet",
            "fd00:5::/64",
            "--gateway",
            "10.5.0.254",
            "--ip-range",
            "10.5.0.128/25",
            "--aux-address",
            "router=10.5.0.2",
            "--opt",
            "encrypted",
            "--attachable",
            "--internal",
            "--label",
            "tier=data"
        );

        Network network = Assert.Single(manager.Writer.Committed.All<Network>());
        Assert.Equal(network.Id + "\n", created.Succeeded().Output);
        Assert.Equal(
            new NetworkSpec
            {
                Annotations = new Annotations { Name = "back", Labels = { ["tier"] = "data" } },
                DriverConfig = new Driver { Name = "overlay", Options = { ["encrypted"] = "" } },
                Attachable = true,
                Internal = true,
                Ipv6Enabled = true,
                Ipam = new IPAMOptions
                {
                    Configs =
                    {
                        new IPAMConfig
                        {
                            Family = IPAMConfig.Types.AddressFamily.Ipv4,
                            Subnet = "10.5.0.0/24",
                            Range = "10.5.0.128/25",
                            Gateway = "10.5.0.254",
                            Reserved = { ["router"] = "10.5.0.2" },
                        },
                        new IPAMConfig { Family = IPAMConfig.Types.AddressFamily.Ipv6, Subnet = "fd00:5::/64" },
                    },
                },
            },
            network.Spec
        );
    }

    [Fact]
    public async Task Create_OnlyAName_LetsTheClusterChoose()
    {
        await using TestManager manager = await TestManager.StartAsync();

        (await manager.CtlAsync("network", "create", "--name", "back")).Succeeded();

        Network network = Assert.Single(manager.Writer.Committed.All<Network>());
        Assert.Equal(new NetworkSpec { Annotations = new Annotations { Name = "back" } }, network.Spec);
    }

    [Fact]
    public async Task Create_AddressOptions_BelongToTheDefaultDriver()
    {
        await using TestManager manager = await TestManager.StartAsync();

        (await manager.CtlAsync("network", "create", "back", "--ipam-opt", "a=b,c", "--ipam-opt", "d=e")).Succeeded();

        Assert.Equal(
            new IPAMOptions
            {
                Driver = new Driver { Name = "default", Options = { ["a"] = "b,c", ["d"] = "e" } },
            },
            Assert.Single(manager.Writer.Committed.All<Network>()).Spec.Ipam
        );
    }

    [Theory]
    [InlineData("docker network connect NETWORK CONTAINER", "connect", "--alias", "db", "back", "postgres")]
    [InlineData("docker network disconnect NETWORK CONTAINER", "disconnect", "--force", "back", "postgres")]
    [InlineData("swarmctl service update --network-add NETWORK SERVICE", "connect", "back", "postgres")]
    public async Task Connect_Container_SaysWhichCommandDoesIt(string command, params string[] words)
    {
        await using TestManager manager = await TestManager.StartAsync();

        (await manager.CtlAsync(["network", .. words])).FailedWith($"'{command}'");
    }

    [Theory]
    [InlineData("::/64")]
    [InlineData("fd00:5::/64", "--subnet", "fd00:5::/64")]
    public async Task Create_WithoutIPv4_HasOnlyAnIPv6Subnet(string subnet, params string[] arguments)
    {
        await using TestManager manager = await TestManager.StartAsync();

        (await manager.CtlAsync(["network", "create", "six", "--ipv4=false", .. arguments])).Succeeded();

        NetworkSpec spec = Assert.Single(manager.Writer.Committed.All<Network>()).Spec;
        Assert.False(spec.Ipv6Enabled); // The allocator would add an IPv4 subnet.
        Assert.Equal(new IPAMConfig { Family = IPAMConfig.Types.AddressFamily.Ipv6, Subnet = subnet }, Assert.Single(spec.Ipam.Configs));
    }

    [Theory]
    [InlineData("a name is required", "--label", "a=b")]
    [InlineData("use the argument or --name for the name, not both", "a", "--name", "b")]
    [InlineData("invalid value \"10.5.0.0\" for --subnet: use CIDR notation", "a", "--subnet", "10.5.0.0")]
    [InlineData("127.0.0.0/24 contains loopback", "a", "--subnet", "127.0.0.0/24")]
    [InlineData("invalid value \"router\" for --gateway: use an IP address", "a", "--gateway", "router")]
    [InlineData("no --subnet contains 10.5.0.1: each --gateway requires a --subnet", "a", "--gateway", "10.5.0.1")]
    [InlineData("subnet 10.5.0.0/24 has two gateways", "a", "--subnet", "10.5.0.0/24", "--gateway", "10.5.0.1", "--gateway", "10.5.0.2")]
    [InlineData("use NAME=ADDRESS", "a", "--subnet", "10.5.0.0/24", "--aux-address", "10.5.0.1")]
    [InlineData("--ipv4=false conflicts with the IPv4 subnet 10.5.0.0/24", "a", "--ipv4=false", "--subnet", "10.5.0.0/24")]
    [InlineData("remove --attachable or --ipv4=false", "a", "--ipv4=false", "--attachable")]
    [InlineData("can have one IPv4 subnet and one IPv6 subnet", "a", "--subnet", "10.5.0.0/24", "--subnet", "10.6.0.0/24")]
    [InlineData("\"weave\" is not a supported network driver", "a", "--driver", "weave")]
    [InlineData("overlaps with subnet 10.9.0.0/24 of network taken", "a", "--subnet", "10.9.0.0/16")]
    [InlineData("already exists", "taken")]
    [InlineData("run 'docker network create --config-only' on each node", "a", "--config-only")]
    [InlineData("use the driver bridge, ipvlan or macvlan", "a", "--config-from", "b")]
    public async Task Create_Mistakes_AreOneClearError(string text, params string[] arguments)
    {
        await using TestManager manager = await TestManager.StartAsync();
        (await manager.CtlAsync("network", "create", "taken", "--subnet", "10.9.0.0/24")).Succeeded();

        (await manager.CtlAsync(["network", "create", .. arguments])).FailedWith(text);
    }

    [Fact]
    public async Task Inspect_NetworkInUse_ShowsItsAddressesAndUsers()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Network network = await PutUsedNetworkAsync(manager);

        string output = (await manager.CtlAsync("network", "inspect", "back")).Succeeded().Output;

        // The gateway, the service, the node, the task and the container have one address each.
        Assert.Equal(
            [
                "Subnet: 10.5.0.0/24",
                "Gateway: 10.5.0.1",
                "Used: 5 of 254 addresses",
                "VXLAN ID: 4097",
                "Services: web",
                "Tasks: 1",
                "Containers: 13f106a1b2c3 on node-1",
            ],
            output
                .Split('\n')
                .Select(static l => string.Join(':', l.Split(':', 2).Select(static p => p.TrimEnd())).TrimStart())
                .SkipWhile(static l => !l.StartsWith("Subnet", StringComparison.Ordinal))
                .Where(static l => l.Length > 0)
        );
        Assert.Contains($": {network.Id}\n", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task TaskList_AttachedContainers_HaveTheirIds()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        ClusterTask old = TestObjects.Task("t1", TestObjects.Service(), slot: 0, err: "no route");
        old.Status.Container = new ContainerStatus { ContainerId = "13f106a1b2c3d4e5f6" };
        ClusterTask starting = TestObjects.Task("t2", TestObjects.Service(), slot: 0, state: TaskState.Preparing);
        foreach (ClusterTask task in (ClusterTask[])[old, starting])
        {
            task.ServiceId = "";
            task.Spec = new TaskSpec { Attachment = new NetworkAttachmentSpec() };
            await manager.PutAsync(task);
        }

        string[] lines = (await manager.CtlAsync("task", "ls")).Succeeded().Output.Split('\n');

        Assert.StartsWith("t2  container with an unknown ID ", lines[2], StringComparison.Ordinal);
        Assert.DoesNotContain("previous task", lines[2], StringComparison.Ordinal);
        Assert.StartsWith("t1  container 13f106a1b2c3 ", lines[3], StringComparison.Ordinal);
        Assert.EndsWith("  no route", lines[3], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Remove_NetworkInUse_NamesItsUser()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await PutUsedNetworkAsync(manager);

        (await manager.CtlAsync("network", "rm", "back")).FailedWith("network back is in use by service s1 (web)");

        (await manager.CtlAsync("network", "create", "front")).Succeeded();
        Assert.Equal("front\n", (await manager.CtlAsync("network", "rm", "front")).Succeeded().Output);
        Assert.Equal("net1", Assert.Single(manager.Writer.Committed.All<Network>()).Id);
    }

    [Fact]
    public async Task ServiceUpdate_NetworksByName_AreAddedAndRemoved()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string back = (await manager.CtlAsync("network", "create", "back")).Succeeded().Output.Trim();
        string front = (await manager.CtlAsync("network", "create", "front")).Succeeded().Output.Trim();
        (await manager.CtlAsync("service", "create", "--name", "web", "--image", "nginx", "--network", "back")).Succeeded();
        Assert.Equal([back], Targets(manager));

        (await manager.CtlAsync("service", "update", "web", "--network-add", "front,alias=shop", "--network-rm", "back")).Succeeded();

        Assert.Equal([front], Targets(manager));
        CtlResult inspected = await manager.CtlAsync("service", "inspect", "web");
        Assert.Contains("front (alias shop)", inspected.Succeeded().Output, StringComparison.Ordinal);
        (await manager.CtlAsync("service", "update", "web", "--network-add", "nothere")).FailedWith("network nothere not found");
    }

    private static IEnumerable<string> Targets(TestManager manager) =>
        Assert.Single(manager.Writer.Committed.All<Service>()).Spec.Task.Networks.Select(static n => n.Target);

    // The state that the allocator writes.
    private static async Task<Network> PutUsedNetworkAsync(TestManager manager)
    {
        var network = new Network
        {
            Id = "net1",
            Spec = new NetworkSpec
            {
                Annotations = new Annotations { Name = "back" },
                Attachable = true,
            },
            Ipam = new IPAMOptions
            {
                Configs =
                {
                    new IPAMConfig { Subnet = "10.5.0.0/24", Gateway = "10.5.0.1" },
                },
            },
            DriverState = new Driver { Name = "overlay", Options = { ["com.docker.network.driver.overlay.vxlanid_list"] = "4097" } },
        };
        await manager.PutAsync(network);
        Node node = TestObjects.Node("n1", "node-1");
        node.Attachments.Add(Attach(network, "10.5.0.4/24"));
        await manager.PutAsync(node);
        Service service = TestObjects.Service();
        service.Spec.Task.Networks.Add(new NetworkAttachmentConfig { Target = network.Id });
        service.Endpoint = new Endpoint
        {
            VirtualIps =
            {
                new Endpoint.Types.VirtualIP { NetworkId = network.Id, Addr = "10.5.0.2/24" },
            },
        };
        await manager.PutAsync(service);
        ClusterTask task = TestObjects.Task("t1", service);
        task.Networks.Add(Attach(network, "10.5.0.3/24"));
        await manager.PutAsync(task);
        await manager.PutAsync(
            new ClusterTask
            {
                Id = "t2",
                NodeId = "n1",
                Spec = new TaskSpec { Attachment = new NetworkAttachmentSpec() },
                DesiredState = TaskState.Running,
                Status = new ClusterTaskStatus
                {
                    State = TaskState.Running,
                    Container = new ContainerStatus { ContainerId = "13f106a1b2c3d4e5f6" },
                },
                Networks = { Attach(network, "10.5.0.5/24") },
            }
        );
        return network;
    }

    private static NetworkAttachment Attach(Network network, string address) => new() { Network = network, Addresses = { address } };
}

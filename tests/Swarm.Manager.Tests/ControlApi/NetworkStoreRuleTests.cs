// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests the network validation rules that depend on the store.</summary>
public sealed class NetworkStoreRuleTests
{
    [Fact]
    public async Task Network_CreateAndRemove_ChangesTheStore()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        NetworkSpec spec = Spec("back");
        spec.Annotations.Labels["a"] = "b";

        Network created = await CreateAsync(harness, spec);

        Assert.Equal(spec, created.Spec);
        Assert.Same(created, harness.State.Get<Network>(created.Id));
        await RemoveAsync(harness, created.Id);
        Assert.Equal(0, harness.State.Count<Network>());
    }

    [Fact]
    public async Task Network_WithTheNameOfAnother_IsRejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await CreateAsync(harness, Spec("back"));

        var error = await ControlRules.NameFree.RejectsAsync(() => CreateAsync(harness, Spec("Back")));

        Assert.Equal("name conflicts with an existing object: network Back already exists", error.Message);
    }

    [Fact]
    public async Task NetworkIngressPresent_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();

        Network first = await CreateAsync(
            harness,
            new NetworkSpec
            {
                Annotations = new Annotations { Name = "one" },
                Ingress = true,
            }
        );
        await RemoveAsync(harness, first.Id);
        await CreateAsync(
            harness,
            new NetworkSpec
            {
                Annotations = new Annotations { Name = "two" },
                Ingress = true,
            }
        );
    }

    [Fact]
    public async Task NetworkIngressPresent_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Network first = await CreateAsync(
            harness,
            new NetworkSpec
            {
                Annotations = new Annotations { Name = "one" },
                Ingress = true,
            }
        );

        var error = await ControlRules.NetworkIngressPresent.RejectsAsync(() =>
            CreateAsync(
                harness,
                new NetworkSpec
                {
                    Annotations = new Annotations { Name = "two" },
                    Ingress = true,
                }
            )
        );

        Assert.Equal($"ingress network ({first.Id}) is already present", error.Message);
    }

    [Fact]
    public async Task NetworkOverlap_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await CreateAsync(harness, Spec("a", "10.5.0.0/24"));

        await CreateAsync(harness, Spec("b", "10.5.1.0/24"));
        await CreateAsync(harness, Spec("c", "0.0.0.0/26"));
        await CreateAsync(harness, Spec("d", "0.0.0.0/26"));

        // Networks that use other drivers are local to each node.
        await CreateAsync(harness, Spec("e", "10.5.0.0/24").WithDriverConfig(new Driver { Name = "macvlan" }));
    }

    [Fact]
    public async Task NetworkOverlap_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await CreateAsync(harness, Spec("requested", "10.5.0.0/24"));
        Network allocated = new()
        {
            Id = "n",
            Spec = Spec("allocated"),
            Ipam = new IPAMOptions { Configs = { new IPAMConfig { Subnet = "10.0.1.0/24" } } },
        };
        await harness.PutAsync(allocated);

        var error = await ControlRules.NetworkOverlap.RejectsAsync(() => CreateAsync(harness, Spec("b", "10.5.0.0/16")));
        await ControlRules.NetworkOverlap.RejectsAsync(() => CreateAsync(harness, Spec("b", "10.0.1.128/25")));

        MessageAssert.Mentions(error.Message, "10.5.0.0/16", "overlaps", "10.5.0.0/24", "network requested");
    }

    [Fact]
    public async Task NetworkPool_Accepted()
    {
        using ControlHarness harness = await StartWithPoolAsync();

        await CreateAsync(harness, Spec("inside", "10.20.7.0/24"));
        await CreateAsync(harness, Spec("outside", "10.0.0.0/16"));
    }

    [Fact]
    public async Task NetworkPool_Rejected()
    {
        using ControlHarness harness = await StartWithPoolAsync();

        await ControlRules.NetworkPool.RejectsAsync(() => CreateAsync(harness, Spec("back", "10.20.0.0/16")));
        await ControlRules.NetworkPool.RejectsAsync(() => CreateAsync(harness, Spec("back", "10.0.0.0/8")));
    }

    [Fact]
    public async Task NetworkPoolsFull_Accepted()
    {
        using ControlHarness harness = await StartWithPoolAsync("10.20.0.0/23");

        // The pools are not used for other drivers or for IPv6 subnets.
        await CreateAsync(harness, Spec("local").WithDriverConfig(new Driver { Name = "macvlan" }));
        await CreateAsync(harness, Spec("first").WithIpv6Enabled(true));
        await CreateAsync(harness, Spec("second"));
        await CreateAsync(harness, Spec("own", "10.30.0.0/24"));
        await CreateAsync(harness, Spec("six", "::/64"));
    }

    [Fact]
    public async Task NetworkPoolsFull_Rejected()
    {
        using ControlHarness harness = await StartWithPoolAsync("10.20.0.0/23");
        Network first = await CreateAsync(harness, Spec("first"));
        await harness.PutAsync(
            new Network
            {
                Id = "n",
                Spec = Spec("second"),
                Ipam = new IPAMOptions { Configs = { new IPAMConfig { Subnet = "10.20.1.0/24" } } },
            }
        );

        var error = await ControlRules.NetworkPoolsFull.RejectsAsync(() => CreateAsync(harness, Spec("third")));
        await ControlRules.NetworkPoolsFull.RejectsAsync(() => CreateAsync(harness, Spec("third", "0.0.0.0/26")));

        MessageAssert.Mentions(error.Message, "10.20.0.0/23", "no free /24");
        Assert.Equal(2, harness.State.Count<Network>());
        await RemoveAsync(harness, first.Id);
        await CreateAsync(harness, Spec("third"));
    }

    [Fact]
    public async Task NetworkNodes_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutNodeAsync(harness);

        await CreateAsync(harness, Spec("a", "198.18.1.0/24"));
        await CreateAsync(harness, Spec("b", "198.18.0.0/24").WithDriverConfig(new Driver { Name = "macvlan" }));
    }

    [Theory]
    [InlineData("198.18.0.0/24", "198.18.0.7")]
    [InlineData("10.5.0.0/16", "10.5.0.7")]
    public async Task NetworkNodes_Rejected(string subnet, string address)
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutNodeAsync(harness);

        var error = await ControlRules.NetworkNodes.RejectsAsync(() => CreateAsync(harness, Spec("a", subnet)));

        Assert.Contains($"subnet {subnet} contains the address {address} of node machine-7", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task NetworkPredefined_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();

        // A user may create a network named "host", which is then an overlay network.
        await RemoveAsync(harness, (await CreateAsync(harness, Spec("host"))).Id);
    }

    [Fact]
    public async Task NetworkPredefined_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutHostNetworkAsync(harness);

        var error = await ControlRules.NetworkPredefined.RejectsAsync(() => RemoveAsync(harness, "n-host"));

        Assert.Equal("network n-host (host) is a swarm predefined network and cannot be removed", error.Message);
    }

    [Fact]
    public async Task NetworkInUse_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Network network = await CreateAsync(harness, Spec("back"));
        Service service = await harness.CreateServiceAsync(OnNetworks("back"));
        await harness.Control.RemoveService(new RemoveServiceRequest { ServiceId = service.Id }, harness.Context);

        await RemoveAsync(harness, network.Id);
    }

    [Fact]
    public async Task NetworkInUse_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Network back = await CreateAsync(harness, Spec("back"));
        Network front = await CreateAsync(harness, Spec("front"));
        Service service = await harness.CreateServiceAsync(OnNetworks("back"));
        await PutNodeAsync(harness);
        await harness.PutAsync(
            new ClusterTask
            {
                Id = "attached",
                NodeId = "n7",
                DesiredState = TaskState.Running,
                Status = new ClusterTaskStatus
                {
                    State = TaskState.Running,
                    Container = new ContainerStatus { ContainerId = "13f106a1b2c3d4e5f6" },
                },
                Spec = new TaskSpec
                {
                    Attachment = new NetworkAttachmentSpec(),
                    Networks = { new NetworkAttachmentConfig { Target = front.Id } },
                },
            }
        );

        var byService = await ControlRules.NetworkInUse.RejectsAsync(() => RemoveAsync(harness, back.Id));
        var byContainer = await ControlRules.NetworkInUse.RejectsAsync(() => RemoveAsync(harness, front.Id));

        Assert.Equal($"network back is in use by service {service.Id} (web)", byService.Message);
        Assert.Equal("network front is in use by task attached (container 13f106a1b2c3 on node machine-7)", byContainer.Message);
    }

    [Fact]
    public async Task NetworkIngressInUse_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Network ingress = await CreateAsync(harness, Spec("ingress").WithIngress(true));
        await harness.CreateServiceAsync(Publishing(PublishMode.Host));

        await RemoveAsync(harness, ingress.Id);
    }

    [Fact]
    public async Task NetworkIngressInUse_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Network ingress = await CreateAsync(harness, Spec("ingress").WithIngress(true));
        await harness.CreateServiceAsync(Publishing(PublishMode.Ingress));

        await ControlRules.NetworkIngressInUse.RejectsAsync(() => RemoveAsync(harness, ingress.Id));
    }

    [Fact]
    public async Task NetworkTwice_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Network back = await CreateAsync(harness, Spec("back"));
        Network front = await CreateAsync(harness, Spec("front"));

        Service service = await harness.CreateServiceAsync(OnNetworks("back", front.Id));

        // The store looks up a network's services by network ID.
        Assert.Equal([back.Id, front.Id], service.Spec.Task.Networks.Select(static n => n.Target));
        Assert.Same(service, Assert.Single(harness.State.ServicesByNetwork(back.Id)));
    }

    [Fact]
    public async Task NetworkTwice_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Network back = await CreateAsync(harness, Spec("back"));

        await ControlRules.NetworkTwice.RejectsAsync(() => harness.CreateServiceAsync(OnNetworks("back", back.Id)));
    }

    [Fact]
    public async Task NetworkHost_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutHostNetworkAsync(harness);

        await harness.CreateServiceAsync(OnNetworks("host"));
    }

    [Fact]
    public async Task NetworkHost_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutHostNetworkAsync(harness);
        await CreateAsync(harness, Spec("back"));
        ServiceSpec published = OnNetworks("host");
        published.Endpoint = Publishing(PublishMode.Ingress).Endpoint;

        await ControlRules.NetworkHost.RejectsAsync(() => harness.CreateServiceAsync(OnNetworks("host", "back")));
        await ControlRules.NetworkHost.RejectsAsync(() => harness.CreateServiceAsync(published));
    }

    [Fact]
    public Task NetworkInternalPort_Accepted() => PublishOnHostAsync("inner", "back");

    [Fact]
    public async Task NetworkInternalPort_Rejected() =>
        await ControlRules.NetworkInternalPort.RejectsAsync(() => PublishOnHostAsync("inner"));

    [Fact]
    public async Task CreateService_NetworkNone_BecomesALabelAndAConstraint()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();

        TaskSpec task = (await harness.CreateServiceAsync(OnNetworks("none"))).Spec.Task;

        Assert.Empty(task.Networks);
        Assert.Equal("none", task.Container.Labels["swarm.ext.v1.egress"]);
        Assert.Contains("engine.labels.swarm.ext.v1.can.no-network==true", task.Placement.Constraints);
    }

    private static async Task PublishOnHostAsync(params string[] networks)
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        NetworkSpec inner = Spec("inner");
        inner.Internal = true;
        await CreateAsync(harness, inner);
        await CreateAsync(harness, Spec("back"));
        ServiceSpec spec = OnNetworks(networks);
        spec.Endpoint = Publishing(PublishMode.Host).Endpoint;
        await harness.CreateServiceAsync(spec);
    }

    private static async Task<ControlHarness> StartWithPoolAsync(string pool = "10.20.0.0/16")
    {
        ControlHarness harness = await ControlHarness.StartAsync();
        await harness.PutAsync(
            new Cluster
            {
                Id = "cluster",
                Spec = new ClusterSpec { Annotations = new Annotations { Name = "default" } },
                DefaultAddressPool = { pool },
                SubnetSize = 24,
            }
        );
        return harness;
    }

    // The node's address for task traffic differs from the one it uses to connect to managers.
    private static Task<Node> PutNodeAsync(ControlHarness harness) =>
        harness.PutAsync(
            new Node
            {
                Id = "n7",
                Status = new NodeStatus { State = NodeStatus.Types.State.Ready, Addr = "198.18.0.7" },
                Description = new NodeDescription
                {
                    Hostname = "machine-7",
                    Engine = new EngineDescription { Labels = { [ReportedAddress.DataPathLabel] = "10.5.0.7" } },
                },
            }
        );

    // The DefaultNetworks controller creates this network in every cluster.
    private static Task<Network> PutHostNetworkAsync(ControlHarness harness) =>
        harness.PutAsync(
            new Network
            {
                Id = "n-host",
                Spec = new NetworkSpec
                {
                    Annotations = new Annotations { Name = "host", Labels = { ["com.docker.swarm.predefined"] = "true" } },
                    DriverConfig = new Driver { Name = "host" },
                },
            }
        );

    private static async Task<Network> CreateAsync(ControlHarness harness, NetworkSpec spec) =>
        (await harness.Control.CreateNetwork(new CreateNetworkRequest { Spec = spec }, harness.Context)).Network;

    private static Task RemoveAsync(ControlHarness harness, string id) =>
        harness.Control.RemoveNetwork(new RemoveNetworkRequest { NetworkId = id }, harness.Context);

    private static NetworkSpec Spec(string name, params string[] subnets) =>
        new()
        {
            Annotations = new Annotations { Name = name },
            Ipam = subnets.Length == 0 ? null : new IPAMOptions { Configs = { subnets.Select(static s => new IPAMConfig { Subnet = s }) } },
        };

    private static ServiceSpec OnNetworks(params string[] networks)
    {
        ServiceSpec spec = Specs.Service();
        spec.Task.Networks.AddRange(networks.Select(static n => new NetworkAttachmentConfig { Target = n }));
        return spec;
    }

    private static ServiceSpec Publishing(PublishMode mode)
    {
        ServiceSpec spec = Specs.Service();
        spec.Endpoint = new EndpointSpec
        {
            Ports =
            {
                new PortConfig
                {
                    TargetPort = 80,
                    PublishedPort = 8080,
                    PublishMode = mode,
                },
            },
        };
        return spec;
    }
}

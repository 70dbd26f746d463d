// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using SpecRule = Swarm.Core.SpecRule;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests the service validation rules that depend on the store.</summary>
public sealed class ServiceStoreRuleTests
{
    [Fact]
    public async Task NameFree_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();

        Service service = await harness.CreateServiceAsync(Specs.Service("web"));

        Assert.Equal(service.Meta.Version.Index, service.SpecVersion.Index);
        Assert.Same(service, harness.State.Get<Service>(service.Id));
    }

    [Fact]
    public async Task NameFree_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await harness.CreateServiceAsync(Specs.Service("web"));

        var error = await ControlRules.NameFree.RejectsAsync(() => harness.CreateServiceAsync(Specs.Service("WEB")));

        Assert.Equal("name conflicts with an existing object: service WEB already exists", error.Message);
    }

    [Fact]
    public Task ServiceRename_Accepted() => UpdatesAsync(static s => s.Annotations.Labels["a"] = "b");

    [Fact]
    public Task ServiceRename_Rejected() => RejectsUpdateAsync(ControlRules.ServiceRename, static s => s.Annotations.Name = "other");

    [Fact]
    public Task ServiceModeFixed_Accepted() => UpdatesAsync(static s => s.Replicated.Replicas = 9);

    [Fact]
    public Task ServiceModeFixed_Rejected() =>
        RejectsUpdateAsync(ControlRules.ServiceModeFixed, static s => s.Global = new GlobalService());

    [Fact]
    public async Task ServiceNetworksMoved_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutNetworkAsync(harness, "net");
        Service service = await harness.CreateServiceAsync(Specs.Service());

        await harness.UpdateServiceAsync(service, static s => s.Task.Networks.Add(new NetworkAttachmentConfig { Target = "net" }));
    }

    [Fact]
    public async Task ServiceNetworksMoved_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutNetworkAsync(harness, "net");
        Service service = await harness.CreateServiceAsync(Specs.Service());

#pragma warning disable CS0612 // The rule is about the old field.
        await ControlRules.ServiceNetworksMoved.RejectsAsync(() =>
            harness.UpdateServiceAsync(service, static s => s.Networks.Add(new NetworkAttachmentConfig { Target = "net" }))
        );
#pragma warning restore CS0612
    }

    [Fact]
    public async Task ServiceRollback_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Service first = await harness.CreateServiceAsync(Specs.Service());
        Service second = (await harness.UpdateServiceAsync(first, static s => s.Replicated.Replicas = 7)).Service;

        Service third = (await RollBackAsync(harness, second)).Service;

        Assert.Equal(first.Spec, third.Spec);
        Assert.Equal(second.Spec, third.PreviousSpec);
        Assert.Equal(second.SpecVersion, third.PreviousSpecVersion);
        Assert.Equal(first.SpecVersion, third.SpecVersion);
        Assert.Equal(UpdateStatus.Types.UpdateState.RollbackStarted, third.UpdateStatus.State);
        Service fourth = (await RollBackAsync(harness, third)).Service;
        Assert.Equal((second.Spec, second.SpecVersion), (fourth.Spec, fourth.SpecVersion));
    }

    [Fact]
    public async Task ServiceRollback_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Service service = await harness.CreateServiceAsync(Specs.Service());

        await ControlRules.ServiceRollback.RejectsAsync(() => RollBackAsync(harness, service));
    }

    [Fact]
    public async Task StartOrderCycle_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await harness.CreateServiceAsync(After("web", "api,database"));
        await harness.CreateServiceAsync(After("api", "database"));

        await harness.CreateServiceAsync(Specs.Service("database"));
    }

    [Fact]
    public async Task StartOrderCycle_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await harness.CreateServiceAsync(After("web", "api"));
        await harness.CreateServiceAsync(After("api", "Database"));

        var error = await ControlRules.StartOrderCycle.RejectsAsync(() => harness.CreateServiceAsync(After("database", "web")));

        Assert.Contains("database after web after api after Database", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task PortTaken_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await harness.CreateServiceAsync(WithPort("a", PortConfig.Types.PublishMode.Host));

        await harness.CreateServiceAsync(WithPort("b", PortConfig.Types.PublishMode.Host));
    }

    [Theory]
    [InlineData(PortConfig.Types.PublishMode.Ingress, PortConfig.Types.PublishMode.Ingress)]
    [InlineData(PortConfig.Types.PublishMode.Ingress, PortConfig.Types.PublishMode.Host)]
    [InlineData(PortConfig.Types.PublishMode.Host, PortConfig.Types.PublishMode.Ingress)]
    public async Task PortTaken_Rejected(PortConfig.Types.PublishMode first, PortConfig.Types.PublishMode second)
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutNetworkAsync(harness, "ingress", ingress: true);
        Service service = await harness.CreateServiceAsync(WithPort("a", first));

        await ControlRules.PortTaken.RejectsAsync(() => harness.CreateServiceAsync(WithPort("b", second)));

        await harness.UpdateServiceAsync(service, static s => s.Replicated.Replicas = 3);
    }

    [Fact]
    public async Task PortDataPath_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await harness.CreateServiceAsync(WithPort("tcp", PortConfig.Types.PublishMode.Host, 4789));
        await PutClusterAsync(harness, dataPathPort: 7789);

        await harness.CreateServiceAsync(WithPort("udp", PortConfig.Types.PublishMode.Host, 4789, PortConfig.Types.Protocol.Udp));
    }

    [Theory]
    [InlineData(PortConfig.Types.PublishMode.Ingress, 0u, 4789u)]
    [InlineData(PortConfig.Types.PublishMode.Host, 0u, 4789u)]
    [InlineData(PortConfig.Types.PublishMode.Ingress, 7789u, 7789u)]
    public async Task PortDataPath_Rejected(PortConfig.Types.PublishMode mode, uint dataPathPort, uint port)
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutNetworkAsync(harness, "ingress", ingress: true);
        await PutClusterAsync(harness, dataPathPort);

        await ControlRules.PortDataPath.RejectsAsync(() =>
            harness.CreateServiceAsync(WithPort("a", mode, port, PortConfig.Types.Protocol.Udp))
        );
    }

    [Fact]
    public async Task PortIngressNetwork_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutNetworkAsync(harness, "ingress", ingress: true);

        await harness.CreateServiceAsync(WithPort("a", PortConfig.Types.PublishMode.Ingress));
    }

    [Fact]
    public async Task PortIngressNetwork_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();

        await ControlRules.PortIngressNetwork.RejectsAsync(() =>
            harness.CreateServiceAsync(WithPort("a", PortConfig.Types.PublishMode.Ingress))
        );
    }

    [Fact]
    public async Task NetworkFound_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutNetworkAsync(harness, "net");

        await harness.CreateServiceAsync(OnNetwork("net"));
    }

    [Fact]
    public async Task NetworkFound_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();

        await ControlRules.NetworkFound.RejectsAsync(() => harness.CreateServiceAsync(OnNetwork("net")));
    }

    [Fact]
    public Task NetworkIngress_Accepted() => NetworkFound_Accepted();

    [Fact]
    public async Task NetworkIngress_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutNetworkAsync(harness, "ingress", ingress: true);

        await ControlRules.NetworkIngress.RejectsAsync(() => harness.CreateServiceAsync(OnNetwork("ingress")));
    }

    [Fact]
    public async Task SecretFound_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        string id = (await harness.CreateSecretAsync("pw")).Id;

        await harness.CreateServiceAsync(WithSecret(id));
        await harness.CreateServiceAsync(WithReference(id, ResourceType.Secret));
    }

    [Fact]
    public async Task SecretFound_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        string config = (await harness.CreateConfigAsync("pw")).Id;

        var error = await ControlRules.SecretFound.RejectsAsync(() => harness.CreateServiceAsync(WithSecret("gone")));
        await ControlRules.SecretFound.RejectsAsync(() => harness.CreateServiceAsync(WithReference(config, ResourceType.Secret)));

        Assert.Equal("secret not found: pw", error.Message);
    }

    [Fact]
    public async Task ConfigFound_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        string id = (await harness.CreateConfigAsync("cfg")).Id;

        await harness.CreateServiceAsync(WithReference(id, ResourceType.Config));
    }

    [Fact]
    public async Task ConfigFound_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();

        await ControlRules.ConfigFound.RejectsAsync(() => harness.CreateServiceAsync(WithReference("gone", ResourceType.Config)));
    }

    private static ServiceSpec After(string name, string others)
    {
        ServiceSpec spec = Specs.Service(name);
        spec.Annotations.Labels[TaskSettings.StartAfterLabel] = others;
        return spec;
    }

    private static async Task UpdatesAsync(Action<ServiceSpec> change)
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Service first = await harness.CreateServiceAsync(Specs.Service());

        Service second = (await harness.UpdateServiceAsync(first, change)).Service;

        Assert.NotEqual(first.Spec, second.Spec);
        Assert.Equal(first.Spec, second.PreviousSpec);
        Assert.Equal(first.SpecVersion, second.PreviousSpecVersion);
        Assert.Equal(second.Meta.Version, second.SpecVersion);
    }

    private static async Task RejectsUpdateAsync(SpecRule rule, Action<ServiceSpec> change)
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Service service = await harness.CreateServiceAsync(Specs.Service());

        await rule.RejectsAsync(() => harness.UpdateServiceAsync(service, change));

        Assert.Same(service, harness.State.Get<Service>(service.Id));
    }

    // docker service update sorts the mounts. Otherwise the next docker stack deploy would replace all tasks.
    [Fact]
    public async Task Update_SameMountsInAnotherOrder_KeepsTheStoredOrder()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Mount[] mounts = [new Mount { Source = "/b", Target = "/x" }, new Mount { Source = "/a", Target = "/y" }];
        ServiceSpec spec = Specs.Service();
        spec.Task.Container.Mounts.AddRange(mounts);
        Service service = await harness.CreateServiceAsync(spec);

        await harness.UpdateServiceAsync(service, s =>
        {
            s.Task.Container.Mounts.Clear();
            s.Task.Container.Mounts.AddRange(mounts.Reverse());
        });

        Assert.Equal(service.Spec, harness.State.Get<Service>(service.Id)!.Spec);
    }

    private static Task<UpdateServiceResponse> RollBackAsync(ControlHarness harness, Service service) =>
        harness.Control.UpdateService(
            new UpdateServiceRequest
            {
                ServiceId = service.Id,
                ServiceVersion = service.Meta.Version,
                Rollback = UpdateServiceRequest.Types.Rollback.Previous,
            },
            harness.Context
        );

    private static Task<Network> PutNetworkAsync(ControlHarness harness, string name, bool ingress = false) =>
        harness.PutAsync(
            new Network
            {
                Id = name,
                Spec = new NetworkSpec
                {
                    Annotations = new Annotations { Name = name },
                    Ingress = ingress,
                },
            }
        );

    private static Task<Cluster> PutClusterAsync(ControlHarness harness, uint dataPathPort) =>
        harness.PutAsync(
            new Cluster
            {
                Id = "cluster",
                Spec = new ClusterSpec { Annotations = new Annotations { Name = SwarmDefaults.ClusterName } },
                VXLANUDPPort = dataPathPort,
            }
        );

    private static ServiceSpec WithPort(
        string name,
        PortConfig.Types.PublishMode mode,
        uint published = 8080,
        PortConfig.Types.Protocol protocol = PortConfig.Types.Protocol.Tcp
    )
    {
        ServiceSpec spec = Specs.Service(name);
        spec.Endpoint = new EndpointSpec
        {
            Ports =
            {
                new PortConfig
                {
                    TargetPort = 80,
                    PublishedPort = published,
                    PublishMode = mode,
                    Protocol = protocol,
                },
            },
        };
        return spec;
    }

    private static ServiceSpec OnNetwork(string name)
    {
        ServiceSpec spec = Specs.Service();
        spec.Task.Networks.Add(new NetworkAttachmentConfig { Target = name });
        return spec;
    }

    private static ServiceSpec WithSecret(string id)
    {
        ServiceSpec spec = Specs.Service("with-secret");
        spec.Task.Container.Secrets.Add(
            new SecretReference
            {
                SecretId = id,
                SecretName = "pw",
                File = new FileTarget { Name = "pw" },
            }
        );
        return spec;
    }

    private static ServiceSpec WithReference(string id, ResourceType type)
    {
        ServiceSpec spec = Specs.Process();
        spec.Task.ResourceReferences.Add(new ResourceReference { ResourceId = id, ResourceType = type });
        return spec;
    }
}

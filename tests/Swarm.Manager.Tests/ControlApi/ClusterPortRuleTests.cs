// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.Introductions;
using Protocol = Swarm.Api.PortConfig.Types.Protocol;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests the rules for publishing ports that the cluster itself uses.</summary>
public sealed class ClusterPortRuleTests
{
    private static readonly ManagerMember Leader = new("m1", "10.0.0.1:4242", true, RaftMemberStatus.Types.Reachability.Reachable);

    [Fact]
    public async Task PortManager_Accepted()
    {
        using ControlHarness harness = await StartAsync();
        Service earlier = await harness.CreateServiceAsync(WithPort("earlier", 2377));
        harness.Roster.Set([Leader, new ManagerMember("m2", "10.0.0.2:2377", false, RaftMemberStatus.Types.Reachability.Reachable)]);

        await harness.UpdateServiceAsync(earlier, static s => s.Replicated.Replicas = 3);
        await harness.CreateServiceAsync(WithPort("similar", 242));
        await harness.CreateServiceAsync(WithPort("udp", 4242, Protocol.Udp));
        Service service = await harness.CreateServiceAsync(WithAddress("address", 4242, "10.0.0.9"));
        await harness.Control.RemoveService(new RemoveServiceRequest { ServiceId = service.Id }, harness.Context);
        await harness.CreateServiceAsync(WithPort("host", 4242, mode: PublishMode.Host));
    }

    [Fact]
    public async Task PortManager_Rejected()
    {
        using ControlHarness harness = await StartAsync();
        Service service = await harness.CreateServiceAsync(WithPort("web", 8080));

        var error = await ControlRules.PortManager.RejectsAsync(() => harness.CreateServiceAsync(WithPort("other", 4242)));
        await ControlRules.PortManager.RejectsAsync(() =>
            harness.UpdateServiceAsync(service, static s => s.Endpoint.Ports[0].PublishedPort = 4242)
        );

        Assert.StartsWith("port 4242/tcp cannot be published", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("0.0.0.0")]
    [InlineData("::")]
    public async Task PortManager_OnAllAddresses_IsRejected(string address)
    {
        using ControlHarness harness = await StartAsync();

        await ControlRules.PortManager.RejectsAsync(() => harness.CreateServiceAsync(WithAddress("web", 4242, address)));
    }

    // Only the label changes; the port stays the same.
    [Fact]
    public async Task PortManager_UpdateFromOneAddressToAll_IsRejected()
    {
        using ControlHarness harness = await StartAsync();
        Service service = await harness.CreateServiceAsync(WithAddress("web", 4242, "10.0.0.9"));

        await ControlRules.PortManager.RejectsAsync(() => harness.UpdateServiceAsync(service, static s => s.Annotations.Labels.Clear()));
    }

    /// <summary>A manager joined after the service had stopped publishing the port.</summary>
    [Fact]
    public async Task PortManager_RollbackToTheSpecWithThePort_IsRejected()
    {
        using ControlHarness harness = await StartAsync();
        Service service = await harness.CreateServiceAsync(WithPort("web", 2377));
        service = (await harness.UpdateServiceAsync(service, static s => s.Endpoint.Ports.Clear())).Service;
        harness.Roster.Set([Leader, new ManagerMember("m2", "10.0.0.2:2377", false, RaftMemberStatus.Types.Reachability.Reachable)]);

        await ControlRules.PortManager.RejectsAsync(() =>
            harness.Control.UpdateService(
                new UpdateServiceRequest
                {
                    ServiceId = service.Id,
                    ServiceVersion = service.Meta.Version,
                    Rollback = UpdateServiceRequest.Types.Rollback.Previous,
                },
                harness.Context
            )
        );
        await ControlRules.PortManager.RejectsAsync(() =>
            new RevisionService(harness.Writer, harness.Admission).RollBack(
                new RollBackToRevisionRequest
                {
                    ServiceId = service.Id,
                    ServiceVersion = service.Meta.Version.Index,
                    Revision = 1,
                },
                harness.Context
            )
        );
    }

    [Fact]
    public async Task PortGossip_Accepted()
    {
        using ControlHarness harness = await StartAsync();
        await harness.PutAsync(TestObjects.Node("w1").WithDescription(WorkerNodes.Native));

        await harness.CreateServiceAsync(WithPort("web", 7946));
    }

    [Theory]
    [InlineData(Protocol.Tcp)]
    [InlineData(Protocol.Udp)]
    public async Task PortGossip_Rejected(Protocol protocol)
    {
        using ControlHarness harness = await StartAsync();
        await harness.PutAsync(TestObjects.Node("w1").WithDescription(WorkerNodes.Engine));

        await ControlRules.PortGossip.RejectsAsync(() => harness.CreateServiceAsync(WithPort("web", 7946, protocol)));
    }

    private static async Task<ControlHarness> StartAsync()
    {
        ControlHarness harness = await ControlHarness.StartAsync();
        harness.Roster.Set([Leader]);
        await harness.PutAsync(
            new Network
            {
                Id = "ingress",
                Spec = new NetworkSpec
                {
                    Annotations = new Annotations { Name = "ingress" },
                    Ingress = true,
                },
            }
        );
        return harness;
    }

    private static ServiceSpec WithPort(
        string name,
        uint published,
        Protocol protocol = Protocol.Tcp,
        PublishMode mode = PublishMode.Ingress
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

    private static ServiceSpec WithAddress(string name, uint published, string address)
    {
        ServiceSpec spec = WithPort(name, published);
        spec.Annotations.Labels[PublishOptions.LabelOf(spec.Endpoint.Ports[0])] = "address=" + address;
        return spec;
    }
}

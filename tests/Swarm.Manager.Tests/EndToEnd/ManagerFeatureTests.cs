// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Gateways;

namespace Swarm.Manager.Tests.EndToEnd;

public sealed class ManagerFeatureTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Manager_WithoutAVolumesPlugin_ReportsThatOnceTheVolumeExists(bool hasAnotherPlugin)
    {
        using var others = new Rpc.Internal.VolumePluginSockets([KeyValuePair.Create("tape", "/tape.sock")]);
        var world = new ManagerWorld(volumePlugins: hasAnotherPlugin ? others : null);
        Assert.Empty(world.Manager.ExtensionProblems);
        var spec = new VolumeSpec
        {
            Annotations = new Annotations { Name = "data" },
            Driver = new Driver { Name = "disk" },
        };

        world.Do(world.Mailbox, () =>
            world.Manager.Writer.SubmitAsync("test", tx => tx.Create(new Volume { Id = tx.Ids.NewId(), Spec = spec }))
        );

        MessageAssert.Mentions(Assert.Single(world.Manager.ExtensionProblems), "disk", "AddVolumePlugin");
    }

    [Fact]
    public void Manager_WithoutAutomaticHttps_ReportsThatOnceAHostHasACertificate_AndRefusesToRenewIt()
    {
        const string host = "shop.public";
        var world = new ManagerWorld();
        ServiceSpec spec = ServiceBuilder
            .Replicated("shop", 0)
            .Image("nginx")
            .Label(GatewayLabels.Host, host)
            .Label(GatewayLabels.Port, "80")
            .Build();
        world.Ask(async () => await world.Control.CreateServiceAsync(new CreateServiceRequest { Spec = spec }));
        world.Until(() => world.State.ResourcesByKind(ManagerRecords.HostKind).Any());
        Assert.Empty(world.Manager.ExtensionProblems);
        string pem = TestCertificates.Create(host, world.Loop.Now.AddDays(-1));

        world.Do(world.Mailbox, () =>
            world.Manager.Writer.SubmitAsync("test", tx =>
                HostCertificateSecrets.Put(tx, HostCertificateSecrets.Prefix + host, pem, AcmeSettings.LetsEncrypt)
            )
        );

        world.Until(() => world.Manager.ExtensionProblems.Count > 0);
        MessageAssert.Mentions(Assert.Single(world.Manager.ExtensionProblems), "AddAutomaticHttps");
        var gateways = new Api.Ext.Gateways.GatewaysClient(world.Local.Invoker);
        RpcException error = Assert.Throws<RpcException>(() => world.Ask(async () => await gateways.RenewAsync(new() { Host = host })));
        Assert.Equal(StatusCode.FailedPrecondition, error.StatusCode);
    }

    [Fact]
    public void Manager_WithoutScalingAndGateways_RunsAndUpdatesAService()
    {
        var world = new ManagerWorld(
            features: [.. SwarmManager.DefaultFeatures.Where(static f => f is not (ScalingFeature or GatewayFeature))]
        );
        world.JoinedNode();
        string id = world.CreateService("web", 3).Id;
        world.Until(() => world.Running(id).Count == 3);
        Service stored = world.State.Get<Service>(id)!;
        ServiceSpec spec = stored.Spec.Clone();
        spec.Task.Container.Image = "nginx:2";

        // The feature would reject this label.
        spec.Annotations.Labels[GatewayLabels.Host] = "not a valid host name";
        var request = new UpdateServiceRequest
        {
            ServiceId = id,
            ServiceVersion = stored.Meta.Version,
            Spec = spec,
        };
        world.Ask(async () => await world.Control.UpdateServiceAsync(request));

        world.Until(() => world.Running(id).Count(static task => task.Spec.Container.Image == "nginx:2") == 3);
    }
}

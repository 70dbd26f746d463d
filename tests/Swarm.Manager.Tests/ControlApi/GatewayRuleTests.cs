// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Gateways;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests the validation rules for host names and their certificates.</summary>
public sealed class GatewayRuleTests
{
    [Fact]
    public async Task GatewayAdministrator_Accepted()
    {
        using ControlHarness harness = await StartAsync();
        Service shop = await harness.CreateServiceAsync(Published("shop", "shop.example"));

        await CallAsWorkerAsync(harness);
        await harness.UpdateServiceAsync(shop, static s => s.Replicated.Replicas = 3);
    }

    [Fact]
    public async Task GatewayAdministrator_Rejected()
    {
        using ControlHarness harness = await StartAsync();
        Service shop = await harness.CreateServiceAsync(Published("shop", "shop.example"));
        Cluster cluster = await harness.PutClusterAsync();
        Node node = await CallAsWorkerAsync(harness);
        var spec = new NodeSpec { Annotations = new Annotations { Labels = { [GatewayLabels.NodeLabel] = "true" } } };

        await GatewayRules.Administrator.RejectsAsync(() => harness.CreateServiceAsync(Published("bank", "bank.example")));
        await GatewayRules.Administrator.RejectsAsync(() => harness.UpdateServiceAsync(shop, static s => s.Annotations.Labels.Clear()));
        await GatewayRules.Administrator.RejectsAsync(() =>
            harness.Control.UpdateNode(
                new UpdateNodeRequest
                {
                    NodeId = node.Id,
                    NodeVersion = node.Meta.Version,
                    Spec = spec,
                },
                harness.Context
            )
        );
        await GatewayRules.Administrator.RejectsAsync(() => SetAsync(harness, cluster, AcmeSettings.UrlLabel, "https://ca.example"));
    }

    [Fact]
    public async Task Secret_OfTheManagers_OnlyAnAdministratorChangesOrRemovesIt()
    {
        using ControlHarness harness = await StartAsync();
        await harness.Writer.SubmitAsync("test", static tx =>
            HostCertificateSecrets.Put(tx, HostCertificateSecrets.Prefix + "shop.example", "key", "https://ca.example")
        );
        Secret secret = harness.State.All<Secret>().Single();
        await CallAsWorkerAsync(harness);

        await GatewayRules.Administrator.RejectsAsync(() => harness.Control.RemoveSecret(new() { SecretId = secret.Id }, harness.Context));
        await GatewayRules.Administrator.RejectsAsync(() =>
            harness.Control.UpdateSecret(
                new()
                {
                    SecretId = secret.Id,
                    SecretVersion = secret.Meta.Version,
                    Spec = secret.Spec,
                },
                harness.Context
            )
        );

        harness.Context.SetCaller(new CallerIdentity(CallerRole.Client, "alice"));
        await harness.Control.RemoveSecret(new() { SecretId = secret.Id }, harness.Context);
    }

    [Fact]
    public async Task Secret_EarlierVersionIsStillServed_IsRemovedOnlyAfterItsService()
    {
        using ControlHarness harness = await StartAsync();
        Secret own = await harness.CreateSecretAsync("own", TestCertificates.Create("shop.example", harness.Time.GetUtcNow()));
        Service shop = await harness.CreateServiceAsync(Published("shop", "shop.example", GatewayLabels.Certificate, "own"));
        await harness.PutAsync(
            new Api.Objects.Extension
            {
                Id = "kind",
                Annotations = new Annotations { Name = ManagerRecords.HostKind },
            }
        );
        await harness.PutAsync(
            new Resource
            {
                Id = "record",
                Annotations = new Annotations { Name = ManagerRecords.GetName(ManagerRecords.HostKind, "shop.example") },
                Kind = ManagerRecords.HostKind,
                Payload = Any.Pack(new HostStatus { SecretId = own.Id }),
            }
        );
        SecretSpec next = Specs.Secret("own", "not usable");
        new DataVersion("own", 2).ApplyTo(next.Annotations);
        await harness.PutAsync(new Secret { Id = "next", Spec = next });

        await ControlRules.DataInUse.RejectsAsync(() => harness.Control.RemoveSecret(new() { SecretId = own.Id }, harness.Context));

        await harness.Control.RemoveService(new() { ServiceId = shop.Id }, harness.Context);
        await harness.Control.RemoveSecret(new() { SecretId = own.Id }, harness.Context);
    }

    [Fact]
    public async Task GatewaySetting_Accepted()
    {
        using ControlHarness harness = await StartAsync();
        Secret own = await harness.CreateSecretAsync("own", TestCertificates.Create("*.shop.example", harness.Time.GetUtcNow()));
        Service earlier = await harness.PutAsync(new Service { Id = "earlier", Spec = Published("earlier", "not a name") });

        await harness.CreateServiceAsync(Published("shop", "www.shop.example,*.shop.example", GatewayLabels.Certificate, "own"));
        await harness.UpdateServiceAsync(earlier, static s => s.Replicated.Replicas = 3);

        await ControlRules.DataInUse.RejectsAsync(() =>
            harness.Control.RemoveSecret(new RemoveSecretRequest { SecretId = own.Id }, harness.Context)
        );
    }

    [Fact]
    public async Task GatewaySetting_Rejected()
    {
        using ControlHarness harness = await StartAsync();
        Cluster cluster = await harness.PutClusterAsync();
        await harness.CreateSecretAsync("other", TestCertificates.Create("other.example", harness.Time.GetUtcNow()));

        (Func<Task> Call, string Text)[] cases =
        [
            (() => harness.CreateServiceAsync(Published("shop", "https://shop.example")), "is not a valid host name"),
            (
                () => harness.CreateServiceAsync(Published("shop", "shop.example", GatewayLabels.Certificate, "missing")),
                "secret missing does not exist"
            ),
            (
                () => harness.CreateServiceAsync(Published("shop", "shop.example", GatewayLabels.Certificate, "other")),
                "does not contain a certificate and matching key for shop.example"
            ),
            (() => SetAsync(harness, cluster, AcmeSettings.UrlLabel, "http://ca.example"), "use an HTTPS URL"),
            (() => SetAsync(harness, cluster, AcmeSettings.ContactLabel, "admin"), "use a single email address"),
            (() => SetAsync(harness, cluster, AcmeSettings.RootLabel, "root.pem"), "use PEM certificates"),
        ];

        foreach ((Func<Task> call, string text) in cases)
        {
            Assert.Contains(text, (await GatewayRules.Setting.RejectsAsync(call)).Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Service_MisspelledLabelOfScaling_IsRejectedOnlyIfItChanges()
    {
        const string Label = "swarm.scale.replica";
        using ControlHarness harness = await StartAsync();
        Service earlier = await harness.PutAsync(new Service { Id = "earlier", Spec = Published("earlier", "old.example", Label, "1..2") });

        Exception created = await Assert.ThrowsAnyAsync<Exception>(() =>
            harness.CreateServiceAsync(Published("shop", "shop.example", Label, "1..2"))
        );
        Exception updated = await Assert.ThrowsAnyAsync<Exception>(() =>
            harness.UpdateServiceAsync(earlier, static s => s.Annotations.Labels[Label] = "1..3")
        );
        await harness.UpdateServiceAsync(earlier, static s => s.Replicated.Replicas = 3);

        Assert.Contains($"unknown label {Label}: ", created.Message, StringComparison.Ordinal);
        Assert.Contains($"unknown label {Label}: ", updated.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task HostTaken_Accepted()
    {
        using ControlHarness harness = await StartAsync();
        Service shop = await harness.CreateServiceAsync(Published("shop", "shop.example"));

        await harness.CreateServiceAsync(Published("api", "shop.example", GatewayLabels.Path, "/api"));
        await harness.UpdateServiceAsync(shop, static s => s.Annotations.Labels[GatewayLabels.Host] = "shop.example,www.shop.example");
    }

    [Fact]
    public async Task HostTaken_Rejected()
    {
        using ControlHarness harness = await StartAsync();
        await harness.CreateServiceAsync(Published("shop", "shop.example"));
        Service api = await harness.CreateServiceAsync(Published("api", "shop.example", GatewayLabels.Path, "/api"));

        var error = await GatewayRules.HostTaken.RejectsAsync(() =>
            harness.CreateServiceAsync(Published("copy", "new.example,Shop.example"))
        );
        await GatewayRules.HostTaken.RejectsAsync(() =>
            harness.UpdateServiceAsync(api, static s => s.Annotations.Labels[GatewayLabels.Path] = "/")
        );
        await harness.CreateServiceAsync(Published("books", "xn--bcher-kva.example"));
        await GatewayRules.HostTaken.RejectsAsync(() => harness.CreateServiceAsync(Published("copy", "B\u00dccher.example")));

        Assert.StartsWith("service shop is already published at shop.example: ", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SecretInternal_Accepted()
    {
        using ControlHarness harness = await StartAsync();

        await harness.CreateServiceAsync(WithSecret(await harness.CreateSecretAsync("password")));
    }

    [Fact]
    public async Task SecretInternal_Rejected()
    {
        using ControlHarness harness = await StartAsync();
        await harness.Writer.SubmitAsync("test", static tx =>
            HostCertificateSecrets.Put(tx, HostCertificateSecrets.Account, "key", "https://ca.example")
        );

        await ControlRules.SecretInternal.RejectsAsync(() => harness.CreateServiceAsync(WithSecret(harness.State.All<Secret>().Single())));
    }

    private static async Task<ControlHarness> StartAsync()
    {
        ControlHarness harness = await ControlHarness.StartAsync();
        harness.Context.SetCaller(new CallerIdentity(CallerRole.Client, "alice"));
        return harness;
    }

    private static Task<Node> CallAsWorkerAsync(ControlHarness harness)
    {
        harness.Context.SetCaller(new CallerIdentity(CallerRole.Client, "w1"));
        return harness.PutAsync(TestObjects.Node("w1"));
    }

    private static Task<UpdateClusterResponse> SetAsync(ControlHarness harness, Cluster cluster, string label, string value)
    {
        ClusterSpec spec = cluster.Spec.Clone();
        spec.Annotations.Labels[label] = value;
        return harness.Control.UpdateCluster(
            new UpdateClusterRequest
            {
                ClusterId = cluster.Id,
                ClusterVersion = cluster.Meta.Version,
                Spec = spec,
            },
            harness.Context
        );
    }

    private static ServiceSpec Published(string name, string host, string label = "owner", string value = "me")
    {
        ServiceSpec spec = Specs.Service(name);
        spec.Annotations.Labels[GatewayLabels.Host] = host;
        spec.Annotations.Labels[label] = value;
        return spec;
    }

    private static ServiceSpec WithSecret(Secret secret)
    {
        ServiceSpec spec = Specs.Service();
        spec.Task.Container.Secrets.Add(
            new SecretReference
            {
                SecretId = secret.Id,
                SecretName = "key",
                File = new FileTarget
                {
                    Name = "key",
                    Uid = "0",
                    Gid = "0",
                },
            }
        );
        return spec;
    }
}

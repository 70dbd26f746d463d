// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Jobs;
using Extension = Swarm.Api.Objects.Extension;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests the validation rules for secrets, configs, extensions and resources.</summary>
public sealed class DataRuleTests
{
    [Theory]
    [InlineData("a.b")]
    [InlineData("A-1_b")]
    [InlineData("a234567890123456789012345678901234567890123456789012345678901234")]
    public void SecretNameForm_Accepted(string name)
    {
        SpecValidator.Validate(Specs.Secret(name));
        SpecValidator.Validate(Specs.Config(name));
    }

    [Theory]
    [InlineData(".a")]
    [InlineData("a/b")]
    [InlineData("a2345678901234567890123456789012345678901234567890123456789012345")]
    public void SecretNameForm_Rejected(string name)
    {
        SpecRules.SecretNameForm.Rejects(() => SpecValidator.Validate(Specs.Secret(name)));
        SpecRules.SecretNameForm.Rejects(() => SpecValidator.Validate(Specs.Config(name)));
    }

    [Fact]
    public void DataSize_Accepted()
    {
        SpecValidator.Validate(Specs.Secret("s", "x"));
        SpecValidator.Validate(Specs.Secret("s", new string('x', SpecValidator.SecretBytesLimit - 1)));
        SpecValidator.Validate(Specs.Config("c", new string('x', SpecValidator.ConfigBytesLimit - 1)));
    }

    [Fact]
    public void DataSize_Rejected()
    {
        SpecRules.DataSize.Rejects(static () => SpecValidator.Validate(Specs.Secret("s", "")));
        SpecRules.DataSize.Rejects(static () => SpecValidator.Validate(Specs.Config("c", "")));
        SpecRules.DataSize.Rejects(static () => SpecValidator.Validate(Specs.Secret("s", new string('x', 512_000))));
        SpecRules.DataSize.Rejects(static () => SpecValidator.Validate(Specs.Config("c", new string('x', 1_024_000))));
    }

    [Fact]
    public void SecretDriverData_Accepted() =>
        SpecValidator.Validate(Specs.Secret("s").WithData(ByteString.Empty).WithDriver(new Driver { Name = "vault" }));

    [Fact]
    public void SecretDriverData_Rejected() =>
        SpecRules.SecretDriverData.Rejects(static () =>
            SpecValidator.Validate(Specs.Secret("s").WithDriver(new Driver { Name = "vault" }))
        );

    [Fact]
    public void TemplatingLanguage_Accepted()
    {
        SpecValidator.Validate(Specs.Config("c", "{{"));
        SpecValidator.Validate(Specs.Config("c").WithTemplating(new Driver { Name = "golang" }));
    }

    [Fact]
    public void TemplatingLanguage_Rejected()
    {
        var driver = new Driver { Name = "jinja" };
        SpecRules.TemplatingLanguage.Rejects(() => SpecValidator.Validate(Specs.Config("c").WithTemplating(driver)));
        SpecRules.TemplatingLanguage.Rejects(() => SpecValidator.Validate(Specs.Secret("s").WithTemplating(driver)));
    }

    [Fact]
    public async Task DataFixed_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Secret secret = await harness.CreateSecretAsync("s", "the-data");
        Config config = await harness.CreateConfigAsync("c");
        SecretSpec labelled = secret.Spec.Clone();
        labelled.Annotations.Labels["a"] = "b";
        ConfigSpec spec = config.Spec.Clone();
        spec.Annotations.Labels["a"] = "b";

        await UpdateAsync(harness, secret, labelled);
        await harness.Control.UpdateConfig(
            new UpdateConfigRequest
            {
                ConfigId = config.Id,
                ConfigVersion = config.Meta.Version,
                Spec = spec,
            },
            harness.Context
        );

        Secret stored = harness.State.Get<Secret>(secret.Id)!;
        Assert.Equal("b", stored.Spec.Annotations.Labels["a"]);
        Assert.Equal("the-data", stored.Spec.Data.ToStringUtf8());
        Assert.Equal("b", harness.State.Get<Config>(config.Id)!.Spec.Annotations.Labels["a"]);
    }

    [Fact]
    public async Task DataFixed_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Secret secret = await harness.CreateSecretAsync("s");
        Config config = await harness.CreateConfigAsync("c");

        await ControlRules.DataFixed.RejectsAsync(() => UpdateAsync(harness, secret, Specs.Secret("s", "other data")));
        await ControlRules.DataFixed.RejectsAsync(() => UpdateAsync(harness, secret, Specs.Secret("t")));
        await ControlRules.DataFixed.RejectsAsync(() =>
            harness.Control.UpdateConfig(
                new UpdateConfigRequest
                {
                    ConfigId = config.Id,
                    ConfigVersion = config.Meta.Version,
                    Spec = Specs.Config("c", "other"),
                },
                harness.Context
            )
        );
    }

    [Fact]
    public async Task DataInUse_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Secret secret = await harness.CreateSecretAsync("s");
        Config config = await harness.CreateConfigAsync("c");

        await harness.Control.RemoveSecret(new RemoveSecretRequest { SecretId = secret.Id }, harness.Context);
        await harness.Control.RemoveConfig(new RemoveConfigRequest { ConfigId = config.Id }, harness.Context);

        Assert.Equal(0, harness.State.Count<Secret>() + harness.State.Count<Config>());
    }

    [Fact]
    public async Task DataInUse_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Secret secret = await harness.CreateSecretAsync("s");
        Config config = await harness.CreateConfigAsync("c");
        ServiceSpec spec = Specs.Process();
        spec.Task.ResourceReferences.Add(new ResourceReference { ResourceId = secret.Id, ResourceType = ResourceType.Secret });
        spec.Task.ResourceReferences.Add(new ResourceReference { ResourceId = config.Id, ResourceType = ResourceType.Config });
        await harness.CreateServiceAsync(spec);

        var error = await ControlRules.DataInUse.RejectsAsync(() =>
            harness.Control.RemoveSecret(new RemoveSecretRequest { SecretId = secret.Id }, harness.Context)
        );
        await ControlRules.DataInUse.RejectsAsync(() =>
            harness.Control.RemoveConfig(new RemoveConfigRequest { ConfigId = config.Id }, harness.Context)
        );

        Assert.Equal("secret 's' is in use by the following service: web", error.Message);
    }

    [Fact]
    public async Task Secret_InResponses_HasNoData()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Secret created = await harness.CreateSecretAsync("s", "the-data");

        Secret got = (await harness.Control.GetSecret(new GetSecretRequest { SecretId = created.Id }, harness.Context)).Secret;
        Secret listed = Assert.Single((await harness.Control.ListSecrets(new ListSecretsRequest(), harness.Context)).Secrets);

        Assert.All([created, got, listed], static s => Assert.True(s.Spec.Data.IsEmpty));
        Assert.Equal("the-data", harness.State.Get<Secret>(created.Id)!.Spec.Data.ToStringUtf8());
    }

    [Fact]
    public async Task Config_InResponses_HasItsData()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();

        Assert.Equal("the-data", (await harness.CreateConfigAsync("c", "the-data")).Spec.Data.ToStringUtf8());
    }

    [Fact]
    public async Task ExtensionInUse_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Extension extension = await CreateExtensionAsync(harness, "kind");

        await harness.Control.RemoveExtension(new RemoveExtensionRequest { ExtensionId = extension.Id }, harness.Context);

        Assert.Equal(0, harness.State.Count<Extension>());
    }

    [Fact]
    public async Task ExtensionInUse_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Extension extension = await CreateExtensionAsync(harness, "kind");
        await CreateResourceAsync(harness, "kind", "r");

        await ControlRules.ExtensionInUse.RejectsAsync(() =>
            harness.Control.RemoveExtension(new RemoveExtensionRequest { ExtensionId = extension.Id }, harness.Context)
        );
    }

    [Fact]
    public async Task ResourceKind_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await CreateExtensionAsync(harness, "kind");
        await CreateExtensionAsync(harness, "other");
        Resource resource = await CreateResourceAsync(harness, "kind", "r");
        await CreateResourceAsync(harness, "other", "s");

        var request = new ListResourcesRequest { Filters = new() { Kind = "kind" } };
        Assert.Same(resource, Assert.Single((await harness.Control.ListResources(request, harness.Context)).Resources));
    }

    [Fact]
    public async Task ResourceKind_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();

        await ControlRules.ResourceKind.RejectsAsync(() => CreateResourceAsync(harness, "kind", "r"));
    }

    [Fact]
    public async Task ResourceReserved_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await CreateExtensionAsync(harness, "swarm.ext.v1.clients");
        Resource resource = await CreateResourceAsync(harness, "swarm.ext.v1.clients", "r");

        Assert.Same(resource, harness.State.Get<Resource>(resource.Id));
    }

    [Theory]
    [InlineData("swarm.ext.v1.client", "Swarm.Ext.V1.Client")]
    [InlineData("swarm.ext.v1.claim", "Swarm.Ext.V1.Claim")]
    [InlineData("swarm.ext.v1.host-lease", "Swarm.Ext.V1.Host-Lease")]
    [InlineData("swarm.ext.v1.service-revision", "Swarm.Ext.V1.Service-Revision")]
    [InlineData("swarm.ext.v1.rebalancing", "Swarm.Ext.V1.Rebalancing")]
    public async Task ResourceReserved_Rejected(string kind, string inOtherCase)
    {
        using ControlHarness harness = await ControlHarness.StartAsync(
            new() { Features = [.. SwarmManager.DefaultFeatures, new JobsFeature()] }
        );
        await CreateExtensionAsync(harness, kind);
        Resource stored = await harness.PutAsync(
            new Resource
            {
                Id = "r1",
                Kind = kind,
                Annotations = new Annotations { Name = $"{kind}.alice" },
            }
        );

        await ControlRules.ResourceReserved.RejectsAsync(() => CreateResourceAsync(harness, inOtherCase, "r"));
        await ControlRules.ResourceReserved.RejectsAsync(() => UpdateAsync(harness, stored, stored.Annotations));
        await ControlRules.ResourceReserved.RejectsAsync(() =>
            harness.Control.RemoveResource(new RemoveResourceRequest { ResourceId = stored.Id }, harness.Context)
        );
        Assert.Same(stored, harness.State.Get<Resource>("r1"));
    }

    [Fact]
    public async Task ResourceRename_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await CreateExtensionAsync(harness, "kind");
        Resource resource = await CreateResourceAsync(harness, "kind", "r");

        Resource updated = await UpdateAsync(harness, resource, new Annotations { Name = "r", Labels = { ["a"] = "b" } });

        Assert.Equal("b", updated.Annotations.Labels["a"]);
        await harness.Control.RemoveResource(new RemoveResourceRequest { ResourceId = resource.Id }, harness.Context);
        Assert.Equal(0, harness.State.Count<Resource>());
    }

    [Fact]
    public async Task ResourceRename_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await CreateExtensionAsync(harness, "kind");
        Resource resource = await CreateResourceAsync(harness, "kind", "r");

        await ControlRules.ResourceRename.RejectsAsync(() => UpdateAsync(harness, resource, new Annotations { Name = "other" }));
    }

    private static async Task<Secret> UpdateAsync(ControlHarness harness, Secret secret, SecretSpec spec) =>
        (
            await harness.Control.UpdateSecret(
                new UpdateSecretRequest
                {
                    SecretId = secret.Id,
                    SecretVersion = secret.Meta.Version,
                    Spec = spec,
                },
                harness.Context
            )
        ).Secret;

    private static async Task<Resource> UpdateAsync(ControlHarness harness, Resource resource, Annotations annotations) =>
        (
            await harness.Control.UpdateResource(
                new UpdateResourceRequest
                {
                    ResourceId = resource.Id,
                    ResourceVersion = resource.Meta.Version,
                    Annotations = annotations,
                },
                harness.Context
            )
        ).Resource;

    private static async Task<Extension> CreateExtensionAsync(ControlHarness harness, string name) =>
        (
            await harness.Control.CreateExtension(
                new CreateExtensionRequest { Annotations = new Annotations { Name = name } },
                harness.Context
            )
        ).Extension;

    private static async Task<Resource> CreateResourceAsync(ControlHarness harness, string kind, string name) =>
        (
            await harness.Control.CreateResource(
                new CreateResourceRequest
                {
                    Annotations = new Annotations { Name = name },
                    Kind = kind,
                },
                harness.Context
            )
        ).Resource;
}

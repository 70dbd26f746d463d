// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Service = Swarm.Api.Objects.Service;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests the validation rules for secret and config versions, and for service revisions.</summary>
public sealed class VersionRuleTests
{
    [Fact]
    public void LatestVersionLabel_Accepted() => Specs.Check(static s => s.Annotations.Labels["swarm.ext.v1.secret.pass.word"] = "latest");

    [Theory]
    [InlineData("swarm.ext.v1.secret.password", "2")]
    [InlineData("swarm.ext.v1.config.", "latest")]
    [InlineData("swarm.ext.v1.config.a/b", "latest")]
    public void LatestVersionLabel_Rejected(string label, string value) =>
        SpecRules.LatestVersionLabel.Rejects(() => Specs.Check(s => s.Annotations.Labels[label] = value));

    [Fact]
    public void RebalanceLabel_Accepted() => Specs.Check(static s => s.Annotations.Labels["swarm.ext.v1.rebalance"] = "never");

    [Fact]
    public void RebalanceLabel_Rejected() =>
        SpecRules.RebalanceLabel.Rejects(static () => Specs.Check(static s => s.Annotations.Labels["swarm.ext.v1.rebalance"] = "off"));

    [Fact]
    public void DataLabel_Accepted() => Specs.Check(static s => s.Annotations.Labels["swarm.data.stay"] = "false");

    [Theory]
    [InlineData("swarm.data.stay", "no")]
    [InlineData("swarm.data.stays", "false")]
    public void DataLabel_Rejected(string label, string value) =>
        SpecRules.DataLabel.Rejects(() => Specs.Check(s => s.Annotations.Labels[label] = value));

    [Fact]
    public void CanaryLabel_Accepted() => Specs.Check(static s => s.Annotations.Labels["swarm.update.canary"] = "1");

    [Theory]
    [InlineData("swarm.update.canary", "10%")]
    [InlineData("swarm.update.canaries", "1")]
    [InlineData("swarm.update.promote-after", "10m")]
    [InlineData("swarm.update.promote-after", "soon")]
    public void CanaryLabel_Rejected(string label, string value) =>
        SpecRules.CanaryLabel.Rejects(() => Specs.Check(s => s.Annotations.Labels[label] = value));

    [Fact]
    public void ScalingLabel_Accepted() => Specs.Check(static s => s.Annotations.Labels["swarm.scale.replicas"] = "2..20");

    [Fact]
    public void ScalingLabel_Rejected() =>
        SpecRules.ScalingLabel.Rejects(static () => Specs.Check(static s => s.Annotations.Labels["swarm.scale.replicas"] = "20..2"));

    [Fact]
    public void DataVersion_Accepted()
    {
        SpecValidator.Validate(SecretVersion("password", 2));
        SpecValidator.Validate(Specs.Config("password.v2"));
    }

    [Fact]
    public void DataVersion_Rejected()
    {
        SecretSpec secret = SecretVersion("password", 2);
        secret.Annotations.Name = "password.v3";
        SpecRules.DataVersionLabels.Rejects(() => SpecValidator.Validate(secret));
        ConfigSpec config = Specs.Config("c");
        config.Annotations.Labels[DataVersion.NumberLabel] = "2";
        SpecRules.DataVersionLabels.Rejects(() => SpecValidator.Validate(config));
    }

    [Fact]
    public async Task DataVersionFixed_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Secret secret = await CreateAsync(harness, SecretVersion("password", 2));

        Secret updated = await UpdateAsync(harness, secret, static labels => labels["a"] = "b");

        Assert.Equal("b", updated.Spec.Annotations.Labels["a"]);
    }

    [Fact]
    public async Task DataVersionFixed_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Secret secret = await CreateAsync(harness, SecretVersion("password", 2));

        await ControlRules.DataVersionFixed.RejectsAsync(() => UpdateAsync(harness, secret, static labels => labels.Clear()));
        await ControlRules.DataVersionFixed.RejectsAsync(() =>
            UpdateAsync(harness, secret, static labels => labels[DataVersion.NumberLabel] = "3")
        );
    }

    [Fact]
    public async Task FollowedVersion_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Secret secret = await CreateAsync(harness, SecretVersion("password", 2));

        await harness.CreateServiceAsync(Following(secret, "Password"));
    }

    [Fact]
    public async Task FollowedVersion_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Secret secret = await CreateAsync(harness, SecretVersion("password", 2));

        await ControlRules.FollowedVersion.RejectsAsync(() => harness.CreateServiceAsync(Following(secret, "passwort")));
    }

    [Fact]
    public async Task ServiceRevision_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Service first = await harness.CreateServiceAsync(Specs.Service());
        Service second = (await harness.UpdateServiceAsync(first, static s => s.Replicated.Replicas = 7)).Service;
        Service third = (await harness.UpdateServiceAsync(second, static s => s.Replicated.Replicas = 8)).Service;

        Service back = await RollBackAsync(harness, third, 1);

        Assert.Equal((first.Spec, first.SpecVersion), (back.Spec, back.SpecVersion));
        Assert.Equal((third.Spec, third.SpecVersion), (back.PreviousSpec, back.PreviousSpecVersion));
        Assert.Equal(UpdateStatus.Types.UpdateState.RollbackStarted, back.UpdateStatus.State);
        Assert.Equal([2UL, 7, 8], RevisionHistory.Read(harness.State, back).Select(static r => r.Spec.Replicated.Replicas));

        // The service is already at this revision.
        Assert.Equal(back, await RollBackAsync(harness, back, 1));
        Service fourth = (await harness.UpdateServiceAsync(back, static s => s.Replicated.Replicas = 9)).Service;
        Assert.Equal([1UL, 2, 3, 4], RevisionHistory.Read(harness.State, fourth).Select(static r => r.Number));
    }

    [Fact]
    public async Task ServiceRevision_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Service first = await harness.CreateServiceAsync(Specs.Service());
        await ControlRules.ServiceRevision.RejectsAsync(() => RollBackAsync(harness, first, 2));

        Service large = (
            await harness.UpdateServiceAsync(first, static s =>
                s.Task.Container.Env.Add("LARGE=" + new string('x', ServiceRevisions.MaxSpecBytes))
            )
        ).Service;
        Service third = (await harness.UpdateServiceAsync(large, static s => s.Task.Container.Env.Clear())).Service;
        await ControlRules.ServiceRevision.RejectsAsync(() => RollBackAsync(harness, third, 2));
    }

    [Theory]
    [InlineData("registry.example/web:2", "secret", "secret")]
    [InlineData("other.example/web", "secret", null)]
    [InlineData("other.example/web", "new", "new")]
    public async Task Update_KeepsCredentialsOnlyForTheirRegistry(string image, string sent, string? expected)
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        ServiceSpec spec = Specs.Service();
        spec.Task.Container.Image = "registry.example/web";
        spec.Task.Container.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = "secret" };

        Service updated = (await harness.UpdateServiceAsync(await harness.CreateServiceAsync(spec), s =>
            {
                s.Task.Container.Image = image;
                s.Task.Container.PullOptions.RegistryAuth = sent;
            })).Service;

        Assert.Equal(expected, updated.Spec.Task.Container.PullOptions?.RegistryAuth);
    }

    [Fact]
    public async Task RollBack_DifferentRegistry_DropsTheCredentials()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Service first = await harness.CreateServiceAsync(Specs.Service());
        Service second = (await harness.UpdateServiceAsync(first, static s =>
            {
                s.Task.Container.Image = "registry.example/web";
                s.Task.Container.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = "secret" };
            })).Service;

        Assert.Null((await RollBackAsync(harness, second, 1)).Spec.Task.Container.PullOptions);
    }

    [Fact]
    public async Task RollBack_CredentialsForRegistries_StayCurrentAndAreNotInTheHistory()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        ServiceSpec spec = Specs.Service();
        spec.Task.Container.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = "old" };
        Service first = await harness.CreateServiceAsync(spec);
        Service second = (await harness.UpdateServiceAsync(first, static s =>
            {
                s.Task.Container.Image = "nginx:2";
                s.Task.Container.PullOptions.RegistryAuth = "new";
            })).Service;

        Assert.All(RevisionHistory.Read(harness.State, second), static r => Assert.Null(r.Spec.Task.Container.PullOptions));
        Service back = await RollBackAsync(harness, second, 1);
        Assert.Equal(("nginx", "new"), (back.Spec.Task.Container.Image, back.Spec.Task.Container.PullOptions.RegistryAuth));
    }

    private static SecretSpec SecretVersion(string name, int number)
    {
        SecretSpec spec = Specs.Secret(name);
        new DataVersion(name, number).ApplyTo(spec.Annotations);
        return spec;
    }

    private static ServiceSpec Following(Secret secret, string name)
    {
        ServiceSpec spec = Specs.Service();
        spec.Annotations.Labels[DataVersion.GetFollowLabel(ResourceType.Secret, name)] = LatestVersions.Value;
        spec.Task.Container.Secrets.Add(
            new SecretReference
            {
                SecretId = secret.Id,
                SecretName = secret.Spec.Annotations.Name,
                File = new FileTarget
                {
                    Name = "password",
                    Uid = "0",
                    Gid = "0",
                },
            }
        );
        return spec;
    }

    private static async Task<Secret> CreateAsync(ControlHarness harness, SecretSpec spec) =>
        (await harness.Control.CreateSecret(new CreateSecretRequest { Spec = spec }, harness.Context)).Secret;

    private static async Task<Secret> UpdateAsync(
        ControlHarness harness,
        Secret secret,
        Action<Google.Protobuf.Collections.MapField<string, string>> change
    )
    {
        SecretSpec spec = secret.Spec.Clone();
        change(spec.Annotations.Labels);
        return (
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
    }

    private static async Task<Service> RollBackAsync(ControlHarness harness, Service service, ulong revision)
    {
        var request = new RollBackToRevisionRequest
        {
            ServiceId = service.Id,
            ServiceVersion = service.Meta.Version.Index,
            Revision = revision,
        };
        return (await new RevisionService(harness.Writer, harness.Admission).RollBack(request, harness.Context)).Service;
    }
}

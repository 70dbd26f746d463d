// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Availability = Swarm.Api.VolumeSpec.Types.VolumeAvailability;
using SpecRules = Swarm.Core.SpecRules;
using SpecValidator = Swarm.Core.Internal.SpecValidator;

namespace Swarm.Manager.Tests.ControlApi;

public sealed class VolumeRuleTests
{
    [Fact]
    public void VolumeDriver_Accepted() => SpecValidator.Validate(Spec());

    [Fact]
    public void VolumeDriver_Rejected()
    {
        SpecRules.VolumeDriver.Rejects(static () => SpecValidator.Validate(Spec(static s => s.Driver = null)));
        SpecRules.VolumeDriver.Rejects(static () => SpecValidator.Validate(Spec(static s => s.Driver.Name = "")));
    }

    [Fact]
    public void VolumeAccess_Accepted() => SpecValidator.Validate(Spec());

    [Fact]
    public void VolumeAccess_Rejected() =>
        SpecRules.VolumeAccess.Rejects(static () => SpecValidator.Validate(Spec(static s => s.AccessMode = null)));

    [Fact]
    public void VolumeAccessType_Accepted() =>
        SpecValidator.Validate(Spec(static s => s.AccessMode = new VolumeAccessMode { Block = new VolumeAccessMode.Types.BlockVolume() }));

    [Fact]
    public void VolumeAccessType_Rejected() =>
        SpecRules.VolumeAccessType.Rejects(static () => SpecValidator.Validate(Spec(static s => s.AccessMode = new VolumeAccessMode())));

    [Fact]
    public void VolumeGroup_Accepted() => SpecValidator.Validate(Spec(static s => s.Group = "fast.1"));

    [Fact]
    public void VolumeGroup_Rejected() =>
        SpecRules.VolumeGroup.Rejects(static () => SpecValidator.Validate(Spec(static s => s.Group = "a,b")));

    [Fact]
    public void VolumeCapacity_Accepted()
    {
        SpecValidator.Validate(Spec(static s => s.CapacityRange = new CapacityRange { RequiredBytes = 10, LimitBytes = 20 }));
        SpecValidator.Validate(Spec(static s => s.CapacityRange = new CapacityRange { RequiredBytes = 10 }));
    }

    [Fact]
    public void VolumeCapacity_Rejected()
    {
        SpecRules.VolumeCapacity.Rejects(static () =>
            SpecValidator.Validate(Spec(static s => s.CapacityRange = new CapacityRange { RequiredBytes = -1 }))
        );
        SpecRules.VolumeCapacity.Rejects(static () =>
            SpecValidator.Validate(Spec(static s => s.CapacityRange = new CapacityRange { RequiredBytes = 10, LimitBytes = 5 }))
        );
    }

    [Fact]
    public async Task VolumeFixed_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Volume volume = await CreateAsync(harness, Spec());

        Volume updated = await UpdateAsync(harness, volume, static s =>
        {
            s.Annotations.Labels["a"] = "b";
            s.Availability = Availability.Drain;
        });

        Assert.Equal((Availability.Drain, "b"), (updated.Spec.Availability, updated.Spec.Annotations.Labels["a"]));
        Assert.Same(updated, harness.State.Get<Volume>(volume.Id));
    }

    [Fact]
    public async Task VolumeFixed_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Volume volume = await CreateAsync(harness, Spec());

        var error = await ControlRules.VolumeFixed.RejectsAsync(() =>
            UpdateAsync(harness, volume, static s => s.Driver.Options["a"] = "b")
        );
        Assert.Equal("Driver cannot be updated", error.Message);
        await ControlRules.VolumeFixed.RejectsAsync(() => UpdateAsync(harness, volume, static s => s.Annotations.Name = "other"));
        await ControlRules.VolumeFixed.RejectsAsync(() => UpdateAsync(harness, volume, static s => s.Group = "other"));
    }

    [Fact]
    public async Task VolumeInUse_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Volume volume = await CreateAsync(harness, Spec());

        await harness.Control.RemoveVolume(new RemoveVolumeRequest { VolumeId = volume.Id }, harness.Context);

        // The leader removes the object after the plugin has deleted the volume.
        Assert.True(harness.State.Get<Volume>(volume.Id)!.PendingDelete);
    }

    [Fact]
    public async Task VolumeInUse_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Volume volume = await harness.PutAsync(
            new Volume
            {
                Id = "v",
                Spec = Spec(),
                PublishStatus = { new VolumePublishStatus { NodeId = "n" } },
            }
        );
        var request = new RemoveVolumeRequest { VolumeId = volume.Id };

        await ControlRules.VolumeInUse.RejectsAsync(() => harness.Control.RemoveVolume(request, harness.Context));

        request.Force = true;
        await harness.Control.RemoveVolume(request, harness.Context);
        Assert.Equal(0, harness.State.Count<Volume>());
    }

    [Fact]
    public async Task Create_WithAMissingSecret_IsRejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        VolumeSpec spec = Spec(static s => s.Secrets.Add(new VolumeSecret { Key = "password", Secret = "nothere" }));

        await ControlRules.SecretFound.RejectsAsync(() => CreateAsync(harness, spec));
    }

    [Fact]
    public async Task VolumeSecretDriver_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Secret secret = await harness.CreateSecretAsync("password");

        await CreateAsync(harness, Spec(s => s.Secrets.Add(new VolumeSecret { Key = "password", Secret = secret.Id })));

        // The secret is needed every time the volume is attached.
        var error = await ControlRules.DataInUse.RejectsAsync(() =>
            harness.Control.RemoveSecret(new RemoveSecretRequest { SecretId = secret.Id }, harness.Context)
        );
        Assert.Equal("secret 'password' is in use by the following volume: data", error.Message);
    }

    [Fact]
    public async Task VolumeSecretDriver_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        SecretSpec vault = Specs.Secret("password", "").WithDriver(new Driver { Name = "vault" });
        Secret secret = (await harness.Control.CreateSecret(new CreateSecretRequest { Spec = vault }, harness.Context)).Secret;

        await ControlRules.VolumeSecretDriver.RejectsAsync(() =>
            CreateAsync(harness, Spec(s => s.Secrets.Add(new VolumeSecret { Key = "password", Secret = secret.Id })))
        );
    }

    private static VolumeSpec Spec(Action<VolumeSpec>? with = null)
    {
        var spec = new VolumeSpec
        {
            Annotations = new Annotations { Name = "data" },
            Driver = new Driver { Name = "nfs" },
            AccessMode = new VolumeAccessMode { Mount = new VolumeAccessMode.Types.MountVolume() },
        };
        with?.Invoke(spec);
        return spec;
    }

    private static async Task<Volume> CreateAsync(ControlHarness harness, VolumeSpec spec) =>
        (await harness.Control.CreateVolume(new CreateVolumeRequest { Spec = spec }, harness.Context)).Volume;

    private static async Task<Volume> UpdateAsync(ControlHarness harness, Volume volume, Action<VolumeSpec> change)
    {
        VolumeSpec spec = volume.Spec.Clone();
        change(spec);
        var request = new UpdateVolumeRequest
        {
            VolumeId = volume.Id,
            VolumeVersion = volume.Meta.Version,
            Spec = spec,
        };
        return (await harness.Control.UpdateVolume(request, harness.Context)).Volume;
    }
}

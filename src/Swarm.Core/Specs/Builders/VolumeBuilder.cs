// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;
using Scope = Swarm.Api.VolumeAccessMode.Types.Scope;
using Sharing = Swarm.Api.VolumeAccessMode.Types.Sharing;

namespace Swarm.Core;

/// <summary>Builds a cluster volume spec. The builder converts implicitly to <see cref="VolumeSpec"/>. Not thread-safe.</summary>
/// <example><c>VolumeBuilder.Create("data", driver: "nfs").Size("10g").AllNodes()</c></example>
public sealed class VolumeBuilder
{
    private readonly VolumeSpec _spec;

    internal VolumeBuilder(VolumeSpec spec) => _spec = spec;

    /// <summary>Builds the spec. See <see cref="Build"/>.</summary>
    public static implicit operator VolumeSpec(VolumeBuilder builder) => builder.Build();

    /// <summary>Defines a volume backed by a storage plugin. Tasks can use it on any node that has the plugin.</summary>
    /// <param name="name">The name: up to 64 letters, digits, '-', '_' and '.'.</param>
    /// <param name="driver">The name of the storage plugin.</param>
    /// <returns>A new builder. By default, the volume is mounted as a file system by one task at a time.</returns>
    public static VolumeBuilder Create(string name, string driver)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(driver);
        return new VolumeBuilder(
            new VolumeSpec
            {
                Annotations = new Annotations { Name = name },
                Driver = new Driver { Name = driver },
                AccessMode = new VolumeAccessMode { Mount = new VolumeAccessMode.Types.MountVolume() },
            }
        );
    }

    /// <summary>Builds and validates the spec.</summary>
    /// <returns>A new spec, unaffected by later changes to this builder.</returns>
    /// <exception cref="SwarmException">
    /// A setting is invalid. <see cref="SwarmException.Reason"/> identifies the violated rule in <see cref="SpecRules"/>.
    /// </exception>
    public VolumeSpec Build()
    {
        VolumeSpec spec = _spec.Clone();
        SpecValidator.Validate(spec);
        return spec;
    }

    /// <summary>Modifies the underlying spec directly, for settings that the builder does not expose.</summary>
    /// <param name="change">A callback that modifies the spec in place.</param>
    /// <returns>This builder.</returns>
    public VolumeBuilder Configure(Action<VolumeSpec> change)
    {
        ArgumentNullException.ThrowIfNull(change);
        change(_spec);
        return this;
    }

    /// <summary>Lets several tasks on one node use the volume at the same time.</summary>
    /// <returns>This builder.</returns>
    public VolumeBuilder Shared() => Access(Scope.SingleNode, Sharing.All);

    /// <summary>Lets tasks on several nodes use the volume at the same time.</summary>
    /// <returns>This builder.</returns>
    public VolumeBuilder AllNodes() => Access(Scope.MultiNode, Sharing.All);

    /// <summary>Sets the volume's access mode.</summary>
    /// <param name="scope">Whether one or multiple nodes can use the volume at a time.</param>
    /// <param name="sharing">How tasks may share the volume.</param>
    /// <returns>This builder.</returns>
    public VolumeBuilder Access(Scope scope, Sharing sharing) =>
        Configure(spec =>
        {
            spec.AccessMode ??= new VolumeAccessMode { Mount = new VolumeAccessMode.Types.MountVolume() };
            spec.AccessMode.Scope = scope;
            spec.AccessMode.Sharing = sharing;
        });

    /// <summary>Sets the size of the volume.</summary>
    /// <param name="min">The minimum size, for example <c>10g</c>.</param>
    /// <param name="max">The maximum size. By default, there is no limit.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="SwarmException">InvalidArgument: a size is invalid.</exception>
    public VolumeBuilder Size(string min, string? max = null)
    {
        var range = new CapacityRange
        {
            RequiredBytes = SpecParser.ParseBytes(min),
            LimitBytes = max is null ? 0 : SpecParser.ParseBytes(max),
        };
        return Configure(spec => spec.CapacityRange = range);
    }

    /// <summary>Adds the volume to a group. Tasks can request any volume in the group with <c>group:NAME</c>.</summary>
    /// <param name="group">The group: up to 64 letters, digits, '-', '_' and '.'.</param>
    /// <returns>This builder.</returns>
    public VolumeBuilder Group(string group) => Configure(spec => spec.Group = group);

    /// <summary>Sets a storage plugin option.</summary>
    /// <param name="name">The name of the option.</param>
    /// <param name="value">The value. Can be empty.</param>
    /// <returns>This builder.</returns>
    public VolumeBuilder Option(string name, string value) => Configure(spec => (spec.Driver ??= new Driver()).Options[name] = value);

    /// <summary>Sets a volume label.</summary>
    /// <param name="name">The name of the label.</param>
    /// <param name="value">The value. Can be empty.</param>
    /// <returns>This builder.</returns>
    public VolumeBuilder Label(string name, string value) =>
        Configure(spec => (spec.Annotations ??= new Annotations()).Labels[name] = value);
}

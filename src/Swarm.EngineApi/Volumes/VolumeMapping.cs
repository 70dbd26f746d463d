// SPDX-License-Identifier: Apache-2.0
using Riok.Mapperly.Abstractions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Availability = Swarm.Api.VolumeSpec.Types.VolumeAvailability;
using PublishState = Swarm.Api.VolumePublishStatus.Types.State;
using Scope = Swarm.Api.VolumeAccessMode.Types.Scope;
using Sharing = Swarm.Api.VolumeAccessMode.Types.Sharing;

namespace Swarm.EngineApi.Volumes;

/// <summary>Converts cluster volumes.</summary>
[Mapper]
internal static partial class VolumeMapping
{
    /// <summary>Converts a volume.</summary>
    public static DockerVolume ToDocker(Volume volume)
    {
        string created = GoTime.FormatStored(volume.Meta?.CreatedAt);
        return new DockerVolume
        {
            ClusterVolume = new DockerClusterVolume
            {
                Spec = ToDocker(volume.Spec ?? new VolumeSpec()),
                PublishStatus = [.. volume.PublishStatus.Select(ToDocker)],
                Info = ToDocker(volume.VolumeInfo),
            }.WithIdAndTimes(volume),

            // Docker repeats the creation time here in a different format.
            CreatedAt = created.Replace('T', ' ').Replace("Z", " +0000 UTC", StringComparison.Ordinal),
            Driver = volume.Spec?.Driver?.Name ?? "",
            Labels = ObjectMapping.ToMap(volume.Spec?.Annotations?.Labels),
            Name = volume.Spec?.Annotations?.Name ?? "",
            Options = ObjectMapping.ToMap(volume.Spec?.Driver?.Options),
            Scope = "global",
        };
    }

    /// <summary>Creates the spec for a new volume.</summary>
    /// <exception cref="EngineApiException">A value is not valid.</exception>
    public static VolumeSpec ToSpec(DockerVolumeRequest request)
    {
        VolumeSpec spec = ToStored(request.ClusterVolumeSpec ?? new DockerClusterVolumeSpec());
        spec.Annotations = ObjectMapping.ToAnnotations(request.Name, request.Labels);
        spec.Driver = new Driver { Name = request.Driver, Options = { request.DriverOpts ?? [] } };
        return spec;
    }

    private static partial DockerClusterVolumeSpec ToDocker(VolumeSpec stored);

    [MapperIgnoreTarget(nameof(VolumeSpec.Annotations))]
    [MapperIgnoreTarget(nameof(VolumeSpec.Driver))]
    private static partial VolumeSpec ToStored(DockerClusterVolumeSpec sent);

    private static partial DockerPublishStatus ToDocker(VolumePublishStatus stored);

    private static partial DockerVolumeInfo? ToDocker(VolumeInfo? stored);

    [MapProperty(nameof(VolumeAccessMode.Mount), nameof(DockerAccessMode.MountVolume))]
    [MapProperty(nameof(VolumeAccessMode.Block), nameof(DockerAccessMode.BlockVolume))]
    private static partial DockerAccessMode ToDocker(VolumeAccessMode stored);

    private static DockerBlockVolume ToDocker(VolumeAccessMode.Types.BlockVolume _) => new();

    private static string ToText(Scope stored) => stored == Scope.MultiNode ? "multi" : "single";

    private static string ToText(Sharing stored) => EnumText.Write(stored);

    private static string ToText(Availability stored) => EnumText.Write(stored);

    private static Availability ToAvailability(string sent) => EnumText.Read<Availability>(sent, "Availability");

    private static VolumeAccessMode ToAccessMode(DockerAccessMode mode)
    {
        var result = new VolumeAccessMode
        {
            Scope = mode.Scope switch
            {
                "" or "single" => Scope.SingleNode,
                "multi" => Scope.MultiNode,
                _ => throw EngineApiException.BadRequest($"invalid Scope: \"{mode.Scope}\""),
            },
            Sharing = EnumText.Read<Sharing>(mode.Sharing, "Sharing"),
        };
        if (mode.BlockVolume is not null)
        {
            result.Block = new VolumeAccessMode.Types.BlockVolume();
        }

        if (mode.MountVolume is { } mount)
        {
            result.Mount = new VolumeAccessMode.Types.MountVolume { FsType = mount.FsType, MountFlags = { mount.MountFlags ?? [] } };
        }

        return result;
    }

    private static string ToText(PublishState state) =>
        state switch
        {
            PublishState.PendingPublish => "pending-publish",
            PublishState.Published => "published",
            PublishState.PendingNodeUnpublish => "pending-node-unpublish",
            _ => "pending-controller-unpublish",
        };
}

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Nodes;
using Swarm.EngineApi.Objects;
using Availability = Swarm.Api.VolumeSpec.Types.VolumeAvailability;
using PublishState = Swarm.Api.VolumePublishStatus.Types.State;
using Scope = Swarm.Api.VolumeAccessMode.Types.Scope;
using Sharing = Swarm.Api.VolumeAccessMode.Types.Sharing;

namespace Swarm.EngineApi.Volumes;

/// <summary>Converts cluster volumes.</summary>
internal static class VolumeMapping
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
                PublishStatus = [.. volume.PublishStatus.Select(static s => new DockerPublishStatus
                {
                    NodeId = s.NodeId,
                    State = GetText(s.State),
                    PublishContext = ObjectMapping.ToMap(s.PublishContext),
                })],
                Info = volume.VolumeInfo is { } info
                    ? new DockerVolumeInfo
                    {
                        CapacityBytes = info.CapacityBytes,
                        VolumeContext = ObjectMapping.ToMap(info.VolumeContext),
                        VolumeId = info.VolumeId,
                        AccessibleTopology = ToDocker(info.AccessibleTopology),
                    }
                    : null,
            }.WithIdAndTimes(volume),

            // Docker writes the same time here in another format.
            CreatedAt = created.Replace('T', ' ').Replace("Z", " +0000 UTC", StringComparison.Ordinal),
            Driver = volume.Spec?.Driver?.Name ?? "",
            Labels = ObjectMapping.ToMap(volume.Spec?.Annotations?.Labels),
            Name = volume.Spec?.Annotations?.Name ?? "",
            Options = ObjectMapping.ToMap(volume.Spec?.Driver?.Options),
            Scope = "global",
        };
    }

    /// <summary>Creates the spec of a new volume.</summary>
    /// <exception cref="EngineApiException">A value is not valid.</exception>
    public static VolumeSpec ToSpec(DockerVolumeRequest request)
    {
        DockerClusterVolumeSpec sent = request.ClusterVolumeSpec ?? new DockerClusterVolumeSpec();
        return new VolumeSpec
        {
            Annotations = ObjectMapping.ToAnnotations(request.Name, request.Labels),
            Group = sent.Group,
            Driver = new Driver { Name = request.Driver, Options = { request.DriverOpts ?? [] } },
            AccessMode = sent.AccessMode is { } mode ? ToAccessMode(mode) : null,
            Secrets = { (sent.Secrets ?? []).Select(static s => new VolumeSecret { Key = s.Key, Secret = s.Secret }) },
            AccessibilityRequirements = sent.AccessibilityRequirements is { } places
                ? new TopologyRequirement
                {
                    Requisite = { (places.Requisite ?? []).Select(ToTopology) },
                    Preferred = { (places.Preferred ?? []).Select(ToTopology) },
                }
                : null,
            CapacityRange = sent.CapacityRange is { } size
                ? new CapacityRange { RequiredBytes = size.RequiredBytes, LimitBytes = size.LimitBytes }
                : null,
            Availability = EnumText.Read<Availability>(sent.Availability, "Availability"),
        };
    }

    private static DockerClusterVolumeSpec ToDocker(VolumeSpec spec) => new()
    {
        Group = spec.Group,
        AccessMode = spec.AccessMode is { } mode
            ? new DockerAccessMode
            {
                Scope = mode.Scope == Scope.MultiNode ? "multi" : "single",
                Sharing = EnumText.Write(mode.Sharing),
                MountVolume = mode.Mount is { } mount ? new DockerMountVolume { FsType = mount.FsType, MountFlags = [.. mount.MountFlags] } : null,
                BlockVolume = mode.Block is null ? null : new DockerBlockVolume(),
            }
            : null,
        AccessibilityRequirements = spec.AccessibilityRequirements is { } places
            ? new DockerTopologyRequirement { Requisite = ToDocker(places.Requisite), Preferred = ToDocker(places.Preferred) }
            : null,
        CapacityRange = spec.CapacityRange is { } size
            ? new DockerCapacityRange { RequiredBytes = size.RequiredBytes, LimitBytes = size.LimitBytes }
            : null,
        Secrets = [.. spec.Secrets.Select(static s => new DockerVolumeSecret { Key = s.Key, Secret = s.Secret })],
        Availability = EnumText.Write(spec.Availability),
    };

    private static List<DockerTopology> ToDocker(RepeatedField<Topology> places) =>
        [.. places.Select(static t => new DockerTopology { Segments = ObjectMapping.ToMap(t.Segments) })];

    private static Topology ToTopology(DockerTopology place) => new() { Segments = { place.Segments ?? [] } };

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
            result.Mount = new VolumeAccessMode.Types.MountVolume
            {
                FsType = mount.FsType, MountFlags = { mount.MountFlags ?? [] },
            };
        }

        return result;
    }

    private static string GetText(PublishState state) => state switch
    {
        PublishState.PendingPublish => "pending-publish",
        PublishState.Published => "published",
        PublishState.PendingNodeUnpublish => "pending-node-unpublish",
        _ => "pending-controller-unpublish",
    };
}

// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Rpc.Internal;
using Swarm.Unix;
using Swarm.Unix.Internal;
using Csi = Swarm.Api.Csi;
using RpcType = Swarm.Api.Csi.NodeServiceCapability.Types.RPC.Types.Type;

namespace Swarm.Agent.Volumes;

/// <summary>Calls a storage plugin's CSI Node service.</summary>
internal sealed class NodeVolumePlugin(string name, CallInvoker invoker, bool needsDirectories)
{
    private readonly Csi.Node.NodeClient _node = new(invoker);

    /// <summary>Gets this node's ID and topology as reported by the plugin.</summary>
    internal async Task<NodeCSIInfo> DescribeAsync(CancellationToken cancellationToken)
    {
        Csi.NodeGetInfoResponse info = await _node.NodeGetInfoAsync(new Csi.NodeGetInfoRequest(), cancellationToken: cancellationToken);
        return new NodeCSIInfo
        {
            PluginName = name,
            NodeId = info.NodeId,
            MaxVolumesPerNode = info.MaxVolumesPerNode,
            AccessibleTopology = info.AccessibleTopology is { } topology ? CsiMessages.FromCsi(topology) : null,
        };
    }

    /// <summary>Publishes a volume on this node. This method is idempotent.</summary>
    internal async Task PublishAsync(
        VolumeAssignment volume,
        VolumePaths paths,
        IReadOnlyDictionary<string, string> secrets,
        CancellationToken cancellationToken
    )
    {
        if (needsDirectories)
        {
            VolumeRecords.Save(paths.Record, volume);
        }

        string staged = await HasStagingAsync(cancellationToken) ? paths.Staged : "";
        if (staged.Length > 0)
        {
            CreateDirectory(staged);
            var stage = new Csi.NodeStageVolumeRequest
            {
                VolumeId = volume.VolumeId,
                StagingTargetPath = staged,
                VolumeCapability = CsiMessages.ToCapability(volume.AccessMode),
            };
            Add(stage.Secrets, secrets);
            Add(stage.VolumeContext, volume.VolumeContext);
            Add(stage.PublishContext, volume.PublishContext);
            await _node.NodeStageVolumeAsync(stage, cancellationToken: cancellationToken);
        }

        CreateDirectory(Path.GetDirectoryName(paths.Published)!);
        var publish = new Csi.NodePublishVolumeRequest
        {
            VolumeId = volume.VolumeId,
            StagingTargetPath = staged,
            TargetPath = paths.Published,
            VolumeCapability = CsiMessages.ToCapability(volume.AccessMode),
            Readonly = volume.AccessMode?.Sharing == VolumeAccessMode.Types.Sharing.ReadOnly,
        };
        Add(publish.Secrets, secrets);
        Add(publish.VolumeContext, volume.VolumeContext);
        Add(publish.PublishContext, volume.PublishContext);
        await _node.NodePublishVolumeAsync(publish, cancellationToken: cancellationToken);
    }

    /// <summary>
    /// Checks that a published volume is a mount, a link or a device. A plugin in a container can share the directory without its mounts,
    /// and tasks would then write to the local disk.
    /// </summary>
    internal bool IsMounted(VolumePaths paths)
    {
        if (!needsDirectories || !OperatingSystem.IsLinux())
        {
            return true;
        }

        // A link to the staging directory needs a mount there. The table comes first, because a FUSE mount may deny everything else.
        return MountTable.Read().LeadsOutOf(paths.Directory, paths.Published)
            || FileStatus.Get(paths.Published, followLink: true).Kind == FileKind.Device;
    }

    /// <summary>Unpublishes a volume from this node. This method is idempotent.</summary>
    internal async Task UnpublishAsync(VolumeAssignment volume, VolumePaths paths, CancellationToken cancellationToken)
    {
        await _node.NodeUnpublishVolumeAsync(
            new Csi.NodeUnpublishVolumeRequest { VolumeId = volume.VolumeId, TargetPath = paths.Published },
            cancellationToken: cancellationToken
        );
        if (await HasStagingAsync(cancellationToken))
        {
            await _node.NodeUnstageVolumeAsync(
                new Csi.NodeUnstageVolumeRequest { VolumeId = volume.VolumeId, StagingTargetPath = paths.Staged },
                cancellationToken: cancellationToken
            );
            if (needsDirectories && Directory.Exists(paths.Staged))
            {
                // A non-recursive delete fails safely if the volume is unexpectedly still mounted.
                Directory.Delete(paths.Staged);
            }
        }

        if (needsDirectories && File.Exists(paths.Record))
        {
            File.Delete(paths.Record);
        }
    }

    // Not cached, because the plugin can be upgraded at any time.
    private async Task<bool> HasStagingAsync(CancellationToken cancellationToken)
    {
        Csi.NodeGetCapabilitiesResponse response = await _node.NodeGetCapabilitiesAsync(
            new Csi.NodeGetCapabilitiesRequest(),
            cancellationToken: cancellationToken
        );
        return response.Capabilities.Any(static c => c.Rpc?.Type == RpcType.StageUnstageVolume);
    }

    private void CreateDirectory(string path)
    {
        if (needsDirectories)
        {
            Directory.CreateDirectory(path);
        }
    }

    private static void Add(IDictionary<string, string> target, IEnumerable<KeyValuePair<string, string>> values)
    {
        foreach ((string key, string value) in values)
        {
            target[key] = value;
        }
    }
}

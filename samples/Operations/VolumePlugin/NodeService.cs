// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Grpc.Core;
using Swarm.Api.Csi;
using RpcType = Swarm.Api.Csi.NodeServiceCapability.Types.RPC.Types.Type;

namespace Swarm.Samples.VolumePlugin;

/// <summary>
/// Publishes volumes at a local path. Called by the node's agent. By default, this sample uses symbolic links, which require no
/// privileges.
/// </summary>
/// <param name="position">The node this plugin is running on.</param>
/// <param name="configuration">With <c>--mount true</c>, volumes are mounted, as a network storage plugin's would be.</param>
internal sealed class NodeService(VolumeFiles files, NodePosition position, IConfiguration configuration) : Node.NodeBase
{
    private const string StagedFile = "volume";

    private readonly bool _mounts = configuration.GetValue<bool>("mount");

    /// <inheritdoc/>
    public override Task<NodeGetInfoResponse> NodeGetInfo(NodeGetInfoRequest request, ServerCallContext context) =>
        Task.FromResult(new NodeGetInfoResponse { NodeId = position.Name, AccessibleTopology = position.Topology });

    /// <inheritdoc/>
    public override Task<NodeGetCapabilitiesResponse> NodeGetCapabilities(NodeGetCapabilitiesRequest request, ServerCallContext context) =>
        Task.FromResult(
            new NodeGetCapabilitiesResponse
            {
                Capabilities =
                {
                    new NodeServiceCapability { Rpc = new NodeServiceCapability.Types.RPC { Type = RpcType.StageUnstageVolume } },
                },
            }
        );

    /// <inheritdoc/>
    public override Task<NodeStageVolumeResponse> NodeStageVolume(NodeStageVolumeRequest request, ServerCallContext context)
    {
        if (request.PublishContext.GetValueOrDefault("attached") != position.Name)
        {
            throw VolumeFiles.Error(StatusCode.FailedPrecondition, $"volume {request.VolumeId} is not attached to node {position.Name}");
        }

        File.WriteAllText(Path.Combine(request.StagingTargetPath, StagedFile), request.VolumeId);
        return Task.FromResult(new NodeStageVolumeResponse());
    }

    /// <inheritdoc/>
    public override Task<NodeUnstageVolumeResponse> NodeUnstageVolume(NodeUnstageVolumeRequest request, ServerCallContext context)
    {
        if (Directory.Exists(request.StagingTargetPath))
        {
            File.Delete(Path.Combine(request.StagingTargetPath, StagedFile));
        }

        return Task.FromResult(new NodeUnstageVolumeResponse());
    }

    /// <inheritdoc/>
    public override async Task<NodePublishVolumeResponse> NodePublishVolume(NodePublishVolumeRequest request, ServerCallContext context)
    {
        if (!File.Exists(Path.Combine(request.StagingTargetPath, StagedFile)))
        {
            throw VolumeFiles.Error(StatusCode.FailedPrecondition, $"volume {request.VolumeId} is not staged");
        }

        if (_mounts && !IsMounted(request.TargetPath))
        {
            Directory.CreateDirectory(request.TargetPath);
            await RunAsync("mount", "--bind", files.Find(request.VolumeId), request.TargetPath);
        }
        else if (!Path.Exists(request.TargetPath))
        {
            File.CreateSymbolicLink(request.TargetPath, files.Find(request.VolumeId));
        }

        return new NodePublishVolumeResponse();
    }

    /// <inheritdoc/>
    public override async Task<NodeUnpublishVolumeResponse> NodeUnpublishVolume(
        NodeUnpublishVolumeRequest request,
        ServerCallContext context
    )
    {
        if (_mounts && IsMounted(request.TargetPath))
        {
            await RunAsync("umount", request.TargetPath);
        }

        // Delete only the link or the empty mount point, if it exists.
        if (new FileInfo(request.TargetPath).LinkTarget is not null)
        {
            File.Delete(request.TargetPath);
        }
        else if (Directory.Exists(request.TargetPath))
        {
            Directory.Delete(request.TargetPath);
        }

        return new NodeUnpublishVolumeResponse();
    }

    private static bool IsMounted(string path) => DriveInfo.GetDrives().Any(drive => drive.Name == path);

    private static async Task RunAsync(string program, params string[] arguments)
    {
        using Process process = Process.Start(program, arguments);
        await process.WaitForExitAsync();
        if (process.ExitCode != 0)
        {
            throw VolumeFiles.Error(StatusCode.Internal, $"{program} exited with code {process.ExitCode}");
        }
    }
}

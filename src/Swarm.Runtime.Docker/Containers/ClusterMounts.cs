// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using DeviceMapping = Docker.DotNet.Models.DeviceMapping;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>
/// Replaces cluster volume mounts with bind mounts or devices, using the host path where the agent published each volume.
/// </summary>
internal static class ClusterMounts
{
    /// <summary>Resolves a container's cluster volume mounts.</summary>
    /// <param name="task">The task, including the volumes that the managers assigned to it.</param>
    /// <param name="spec">The task's container spec.</param>
    /// <param name="context">Provides this node's volumes.</param>
    /// <param name="devices">
    /// Receives the device mappings for block volumes. A bind mount alone does not let a container open a device.
    /// </param>
    /// <returns>A copy with resolved mounts, or the original spec if it has no cluster volumes.</returns>
    /// <exception cref="TaskControllerException">
    /// Fatal: a mount has no assigned volume. Temporary: a volume is not available yet.
    /// </exception>
    public static ContainerSpec Resolve(
        ClusterTask task,
        ContainerSpec spec,
        ContainerPlanContext context,
        out IReadOnlyList<DeviceMapping> devices
    )
    {
        List<DeviceMapping> found = [];
        devices = found;
        if (!spec.Mounts.Any(static m => m.Type == MountType.Cluster))
        {
            return spec;
        }

        List<Mount> mounts = [];
        foreach (Mount mount in spec.Mounts)
        {
            Mount resolved = mount.Type == MountType.Cluster ? ToBind(task, mount, context.Dependencies) : mount;
            if (mount.Type == MountType.Cluster && context.IsDevice(resolved.Source))
            {
                found.Add(
                    new DeviceMapping
                    {
                        PathOnHost = resolved.Source,
                        PathInContainer = resolved.Target,
                        CgroupPermissions = mount.Readonly ? "r" : "rwm",
                    }
                );
            }
            else
            {
                mounts.Add(resolved);
            }
        }

        return spec.WithMounts(mounts);
    }

    private static Mount ToBind(ClusterTask task, Mount mount, ITaskDependencies dependencies)
    {
        VolumeAttachment volume = task.GetVolumes().FirstOrDefault(v => v.Target == mount.Target)
            ?? throw new TaskControllerException($"mount at '{mount.Target}': the managers selected no cluster volume for {mount.Source}");
        return new Mount
        {
            Type = MountType.Bind,
            Source = dependencies.GetVolumePath(volume.Id)
                ?? throw new TaskControllerException(
                    TaskControllerErrorKind.Temporary,
                    $"cluster volume {mount.Source} is not available on this node yet"
                ),
            Target = mount.Target,
            Readonly = mount.Readonly,
        };
    }
}

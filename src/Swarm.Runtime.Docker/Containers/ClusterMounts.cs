// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using DeviceMapping = Docker.DotNet.Models.DeviceMapping;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>
/// Replaces mounts of cluster volumes by bind mounts or devices. The agent makes each volume available at a path of the node.
/// </summary>
internal static class ClusterMounts
{
    /// <summary>Replaces the mounts of cluster volumes.</summary>
    /// <param name="task">The task, with the volumes that the managers selected.</param>
    /// <param name="spec">The container of the task.</param>
    /// <param name="context">The volumes of this node.</param>
    /// <param name="devices">The volumes of the type block. A container cannot open a device that is only mounted.</param>
    /// <returns>The same container, or a copy with other mounts.</returns>
    /// <exception cref="TaskControllerException">Fatal: the managers selected no volume for a mount. Temporary: a volume is not available
    /// yet.</exception>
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

// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Core.Internal;
using Swarm.Guest;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>Makes a workspace under gVisor keep its files. By default, gVisor discards all changes when a container stops.</summary>
internal static class GVisorWorkspaces
{
    private const string Temp = "/tmp";

    /// <summary>Sends a new container's changes to the engine's file system.</summary>
    public static void KeepFiles(CreateContainerParameters create, ImageInspectResponse image)
    {
        // These describe the root in place of the runtime's flags, and name no overlay. A source is required, but only EROFS uses it.
        HostConfig host = create.HostConfig!;
        host.Annotations = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["dev.gvisor.spec.rootfs.type"] = "bind",
            ["dev.gvisor.spec.rootfs.source"] = "/nonexistent",
        };
        create.Labels![ContainerLabels.KeepsRoot] = "true";

        // gVisor covers an empty /tmp with a tmpfs, unless something is mounted there.
        IEnumerable<string> targets = (host.Mounts ?? []).Select(static mount => mount.Target!).Concat(image.Config?.Volumes?.Keys ?? []);
        if (!targets.Any(static target => $"{target}/".StartsWith($"{Temp}/", StringComparison.Ordinal)))
        {
            host.Mounts = [.. host.Mounts ?? [], new Mount { Type = "volume", Target = Temp }];
        }
    }

    /// <summary>Rejects a new container that has an overlay nevertheless. The guest can be trusted, because no program has run.</summary>
    public static async Task RequireNoOverlayAsync(GuestClient guest, CancellationToken stop)
    {
        if ((await guest.CallAsync(Operation.FindOverlay, null, stop)).Flag())
        {
            throw new TaskControllerException(
                "gVisor would discard its files at each suspension. Remove SuspendWhenIdle, or add --overlay2=none to the runtimeArgs "
                    + "of runsc in the engine's daemon.json, and restart the engine"
            );
        }
    }

    /// <summary>Gets whether a container was created without <see cref="KeepFiles"/>, and loses its files when it stops.</summary>
    public static async Task<bool> DiscardsFilesAsync(ContainerInspectResponse container, DockerServices services, CancellationToken stop)
    {
        if (container.Config?.Labels?.ContainsKey(ContainerLabels.KeepsRoot) == true)
        {
            return false;
        }

        services.Info ??= await services.Capabilities.GetInfoAsync(stop);
        return ContainerRuntime.Of(container.HostConfig, services.Info).DiscardsRoot;
    }

    public static TaskControllerException Discarded() =>
        new("gVisor discarded its files when its container stopped. Restore a snapshot, which gives it a container that keeps them")
        {
            Reason = StatusReason.DataGone,
        };
}

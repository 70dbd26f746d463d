// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

public static partial class SwarmObjectExtensions
{
    // The short ID shown by "docker ps", which all Docker commands accept.
    private const int ShortIdLength = 12;

    /// <summary>
    /// Gets a network's allocated driver, falling back to the requested one and then to <see cref="SwarmDefaults.NetworkDriver"/>.
    /// </summary>
    public static string GetDriver(this Network network)
    {
        ArgumentNullException.ThrowIfNull(network);
        if (network.DriverState is { Name.Length: > 0 } allocated)
        {
            return allocated.Name;
        }

        if (network.Spec?.DriverConfig is { Name.Length: > 0 } requested)
        {
            return requested.Name;
        }

        return NetworkObjects.Overlay;
    }

    /// <summary>
    /// Gets whether this is the ingress network, which carries published ports. Recognizes the label used up to Docker 17.04.
    /// </summary>
    public static bool IsIngress(this Network network)
    {
        ArgumentNullException.ThrowIfNull(network);
        return network.Spec is { Ingress: true }
            || (
                network.Spec?.Annotations is { } annotations
                && annotations.Name == NetworkObjects.Ingress
                && annotations.Labels.ContainsKey("com.docker.swarm.internal")
            );
    }

    /// <summary>Gets a network's VXLAN ID, from 1 to 16,777,215, or 0 if none is allocated.</summary>
    public static uint GetVxlanId(this Network network)
    {
        ArgumentNullException.ThrowIfNull(network);
        string text =
            network.DriverState is { } state && state.Options.TryGetValue(NetworkObjects.VxlanIdsOption, out string? list)
                ? list.Split(',')[0]
                : "";
        return uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint id) ? id : 0;
    }

    /// <summary>
    /// Gets the 12-character ID of the standalone container that an attachment task connects to a network. It is empty for other tasks, and
    /// until the node reports the container.
    /// </summary>
    public static string GetAttachedContainerId(this ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        if (task.Spec?.Attachment is not { } attachment)
        {
            return "";
        }

        // Docker Engine in swarm mode knows the container ID when it requests the address; other nodes report it later.
        string id = task.Status?.Container is { ContainerId.Length: > 0 } reported ? reported.ContainerId : attachment.ContainerId;
        return id.Length > ShortIdLength ? id[..ShortIdLength] : id;
    }

    /// <summary>Names an attachment task's container for display, for example <c>container 13f106a1b2c3</c>.</summary>
    public static string DescribeAttachedContainer(this ClusterTask task) =>
        task.GetAttachedContainerId() is { Length: > 0 } id ? $"container {id}" : "container with an unknown ID";
}

// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <content>Settings that a node must allow or be able to enforce. Tasks stay pending until such a node exists.</content>
public sealed partial class ContainerBuilder
{
    /// <summary>Selects the container runtime. Tasks run only on nodes that have it and allow it.</summary>
    /// <param name="name">The name that is registered with Docker, such as <c>runsc</c>. Null restores the engine's default.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the name is invalid.</exception>
    public ContainerBuilder Runtime(string? name)
    {
        SetSetting(ContainerSettings.RuntimeLabel, name);
        _ = ContainerSettings.GetRuntime(_spec);
        return this;
    }

    /// <summary>Grants all capabilities and devices, overriding <see cref="DropCapability"/>. The node must allow it.</summary>
    /// <param name="enabled">False turns privileged mode off again.</param>
    /// <returns>This builder.</returns>
    /// <remarks>A privileged container can take over its node, and escape every other restriction.</remarks>
    public ContainerBuilder Privileged(bool enabled = true) => SetSetting(ContainerSettings.PrivilegedLabel.Name, enabled ? "true" : null);

    /// <summary>Shares a host device, replacing any device at the same target. Tasks run only on nodes that allow it.</summary>
    /// <param name="device"><c>SOURCE[:TARGET][:PERMISSIONS]</c>, such as <c>/dev/fuse</c> or <c>/dev/sdb:/dev/data:r</c>.</param>
    /// <returns>This builder.</returns>
    /// <remarks>For exclusive use, call <see cref="ServiceBuilder.ReserveResource"/> instead.</remarks>
    /// <exception cref="SwarmException">InvalidArgument: the syntax is invalid.</exception>
    public ContainerBuilder Device(string device)
    {
        ArgumentNullException.ThrowIfNull(device);
        SharedDevice added = SharedDevice.Parse(device);

        // Sorted, so that listing the same devices in another order does not restart the tasks.
        IEnumerable<SharedDevice> devices = ContainerSettings
            .GetDevices(_spec)
            .Where(other => other.Target != added.Target)
            .Append(added)
            .OrderBy(static d => d.Target, StringComparer.Ordinal);
        return SetSetting(ContainerSettings.DevicesLabel, string.Join(',', devices));
    }

    /// <summary>Removes all shared devices.</summary>
    /// <returns>This builder.</returns>
    public ContainerBuilder NoDevices() => SetSetting(ContainerSettings.DevicesLabel, null);

    /// <summary>Limits writes to the root file system. Tasks run only on nodes that can enforce the limit.</summary>
    /// <param name="size">From 1 MiB to 1 PiB, such as <c>2g</c>. Null removes the setting.</param>
    /// <returns>This builder.</returns>
    /// <remarks>Mounts do not count. If the image declares a <c>VOLUME</c>, the task is rejected unless a mount covers it.</remarks>
    /// <exception cref="SwarmException">InvalidArgument: the size is invalid.</exception>
    public ContainerBuilder DiskLimit(string? size) =>
        SetSetting(
            ContainerSettings.DiskLimitLabel,
            size is null ? null : ContainerSettings.ParseDiskLimit(size).ToString(CultureInfo.InvariantCulture)
        );

    private ContainerBuilder SetSetting(string label, string? value)
    {
        if (value is null)
        {
            _spec.Labels.Remove(label);
        }
        else
        {
            _spec.Labels[label] = value;
        }

        return this;
    }
}

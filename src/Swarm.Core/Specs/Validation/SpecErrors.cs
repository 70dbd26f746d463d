// SPDX-License-Identifier: Apache-2.0
using System.Collections.Frozen;
using System.Globalization;

namespace Swarm.Core;

/// <summary>
/// Rewrites validation errors in user-friendly language. Some <see cref="SpecRules"/> messages must match SwarmKit's because other clients
/// compare them, even though they mention internal types and suggest no fix. Thread-safe.
/// </summary>
internal static class SpecErrors
{
    private static readonly FrozenDictionary<string, (SpecRule Rule, string Text)> Texts = new (SpecRule Rule, string Text)[]
    {
        (SpecRules.NameForm, "the name can contain only letters, digits, '-' and '_', and must start and end with a letter or digit"),
        (SpecRules.NameLength, "the name must be at most 63 characters"),
        (
            SpecRules.SecretNameForm,
            "the name can contain at most 64 letters, digits, '-', '_' and '.', and must start and end with a letter or digit"
        ),
        (SpecRules.DriverName, "the driver name is missing"),
        (SpecRules.UpdateDelay, "the {0} delay must not be negative"),
        (SpecRules.UpdateMonitor, "the {0} monitoring period must not be negative"),
        (SpecRules.UpdateRatio, "the maximum failure ratio of the {0} must be from 0 to 1"),
        (SpecRules.PortRange, "the {0} port {1} is not valid: use a port from 1 to 65535"),
        (SpecRules.PortDuplicate, "the service publishes port {0}/{1} twice: use another published port"),
        (SpecRules.PortIngressVip, "an ingress port requires endpoint mode vip: use that mode, or publish the port in host mode"),
        (SpecRules.RuntimePresent, "the service does not specify what its tasks run: set an image, a process or other work"),
        (SpecRules.RuntimeKnown, "a service cannot run this kind of task: set an image, a process or other work"),
        (SpecRules.CpuFloor, "{0} CPUs is below the minimum: use at least 0.001"),
        (SpecRules.MemoryFloor, "{0} bytes of memory is below the minimum: use at least 4 MiB"),
        (SpecRules.RestartDelay, "the restart delay must not be negative"),
        (SpecRules.RestartWindow, "the restart window must not be negative"),
        (SpecRules.ImagePresent, "the image is missing: set an image such as nginx:alpine"),
        (
            SpecRules.ImageForm,
            "\"{0}\" is not a valid image reference: use a lowercase name, such as nginx:alpine or registry.example/team/app:1.0"
        ),
        (SpecRules.HealthTime, "the health check {0} must be 0 or at least 1 ms"),
        (SpecRules.HealthRetries, "the health check retry count must not be negative"),
        (SpecRules.MountTarget, "a mount has no target: set its path in the container"),
        (SpecRules.MountDuplicate, "two mounts have the same target {0}: change one of them"),
        (SpecRules.MountSource, "the {0} mount at {1} needs a source"),
        (SpecRules.MountSize, "the size of the tmpfs mount at {0} must not be negative"),
        (SpecRules.MountClusterVolume, "{0} is a cluster volume: use mount type cluster, not {1}"),
        (SpecRules.ResourceReference, "a reference needs the name or ID of an object, and the type secret, config or volume"),
        (SpecRules.VolumeDriver, "the volume has no driver: set the name of its storage plugin"),
        (SpecRules.VolumeAccess, "the volume has no access mode: set its scope and its sharing"),
        (SpecRules.VolumeAccessType, "the volume must be a file system or a block device: set its type to mount or block"),
        (SpecRules.NetworkIngressAttachable, "standalone containers cannot join the ingress network: do not make it attachable"),
        (SpecRules.NetworkPredefinedLabel, "the label {0} is reserved for the cluster: remove it"),
        (SpecRules.NetworkIngressDriver, "the ingress network requires the overlay driver"),
        (SpecRules.NetworkDriver, "\"{0}\" is not a supported network driver: use overlay, bridge, ipvlan or macvlan"),
        (SpecRules.NetworkAddressDriver, "\"{0}\" is not a supported IPAM driver: use default"),
        (SpecRules.NetworkSubnet, "\"{0}\" is not a valid subnet: use CIDR notation, such as 10.5.0.0/24"),
        (SpecRules.NetworkRange, "\"{0}\" is not a valid range: use CIDR notation, such as 10.5.0.128/25"),
        (SpecRules.NetworkRangeInSubnet, "the range {1} is not in the subnet {0}"),
        (SpecRules.NetworkGateway, "the gateway \"{0}\" is not an IP address"),
        (SpecRules.NetworkGatewayInSubnet, "the gateway {1} is not in the subnet {0}"),
    }.ToFrozenDictionary(static entry => entry.Rule.Id, StringComparer.Ordinal);

    /// <summary>Gets a user-friendly message for an error.</summary>
    /// <param name="error">An error raised by this package or a manager.</param>
    /// <returns>
    /// The error message, reworded if there is clearer wording for the rule named by <see cref="SwarmException.Reason"/>.
    /// </returns>
    public static string Explain(SwarmException error)
    {
        ArgumentNullException.ThrowIfNull(error);
        if (error.Reason is not { } reason || !Texts.TryGetValue(reason, out (SpecRule Rule, string Text) known))
        {
            return error.Message;
        }

        object?[] arguments = [.. error.Arguments];
        try
        {
            // Replace only the rule's text, keeping any context such as the service name.
            return error.Message.Replace(
                string.Format(CultureInfo.InvariantCulture, known.Rule.Text, arguments),
                string.Format(CultureInfo.InvariantCulture, known.Text, arguments),
                StringComparison.Ordinal
            );
        }
        catch (FormatException)
        {
            // A manager running a different version may send fewer arguments.
            return error.Message;
        }
    }
}

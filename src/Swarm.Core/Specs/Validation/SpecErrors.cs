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
        (SpecRules.NameForm, "the name must have only letters, digits, '-' and '_', and must start and end with a letter or digit"),
        (SpecRules.NameLength, "the name must have at most 63 characters"),
        (
            SpecRules.SecretNameForm,
            "the name must have at most 64 letters, digits, '-', '_' and '.', and must start and end with a letter or digit"
        ),
        (SpecRules.DriverName, "the name of the driver is missing"),
        (SpecRules.UpdateDelay, "the delay of the {0} must not be negative"),
        (SpecRules.UpdateMonitor, "the monitoring time of the {0} must not be negative"),
        (SpecRules.UpdateRatio, "the maximum failure ratio of the {0} must be from 0 to 1"),
        (SpecRules.PortRange, "the {0} port {1} is not valid: use a port from 1 to 65535"),
        (SpecRules.PortDuplicate, "the service publishes port {0}/{1} twice: use another published port"),
        (SpecRules.PortIngressVip, "a port on all nodes needs the endpoint mode vip: use this mode, or publish the port on the host"),
        (SpecRules.RuntimePresent, "the service does not say what its tasks run: set an image, a process or other work"),
        (SpecRules.RuntimeKnown, "a service cannot run this kind of task: set an image, a process or other work"),
        (SpecRules.CpuFloor, "{0} CPUs are too few: use at least 0.001"),
        (SpecRules.MemoryFloor, "{0} bytes of memory are too few: use at least 4 MiB"),
        (SpecRules.RestartDelay, "the restart delay must not be negative"),
        (SpecRules.RestartWindow, "the time window for restarts must not be negative"),
        (SpecRules.ImagePresent, "the image is missing: set an image such as nginx:alpine"),
        (SpecRules.ImageForm, "\"{0}\" is not an image: use a name in lower case, such as nginx:alpine or registry.example/team/app:1.0"),
        (SpecRules.HealthTime, "the value {0} of the health check must be 0 or at least 1 ms"),
        (SpecRules.HealthRetries, "the number of retries of the health check must not be negative"),
        (SpecRules.MountTarget, "a mount has no path in the container: set its target"),
        (SpecRules.MountDuplicate, "two mounts have the path {0} in the container: use another path for one of them"),
        (SpecRules.MountSource, "the {0} mount at {1} needs a source"),
        (SpecRules.MountSize, "the size of the tmpfs mount at {0} must not be negative"),
        (SpecRules.MountClusterVolume, "{0} is a cluster volume: use a mount of the type cluster, not {1}"),
        (SpecRules.ResourceReference, "a reference needs the name or id of an object, and the type secret, config or volume"),
        (SpecRules.VolumeDriver, "the volume has no driver: set the name of its storage plugin"),
        (SpecRules.VolumeAccess, "the volume does not say who can use it: set its scope and its sharing"),
        (SpecRules.VolumeAccessType, "the volume must be a file system or a block device: set its type to mount or block"),
        (SpecRules.NetworkIngressAttachable, "containers of users cannot join the ingress network: do not make it attachable"),
        (SpecRules.NetworkPredefinedLabel, "only the cluster itself sets the label {0}: remove it"),
        (SpecRules.NetworkIngressDriver, "the network for published ports needs the driver overlay"),
        (SpecRules.NetworkDriver, "\"{0}\" is not a driver for new networks: use overlay, bridge, ipvlan or macvlan"),
        (SpecRules.NetworkAddressDriver, "\"{0}\" is not a driver for addresses: use default"),
        (SpecRules.NetworkSubnet, "\"{0}\" is not a subnet: use an address and the prefix length, such as 10.5.0.0/24"),
        (SpecRules.NetworkRange, "\"{0}\" is not a range: use an address and the prefix length, such as 10.5.0.128/25"),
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

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>Keeps tasks off nodes that cannot enforce their restrictions, or that do not allow their privileges. Thread-safe.</summary>
/// <remarks>
/// Nodes advertise capabilities as engine labels, and tasks require them through ordinary placement constraints. That also works under a
/// SwarmKit leader, and it excludes Docker workers, which would silently ignore the settings.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeCapabilities
{
    /// <summary>The agent enforces timeouts and runs standalone tasks.</summary>
    public const string Supervision = "supervision";

    /// <summary>The agent deletes a suspendable sandbox only when told to, and reports the state REMOVE once it has been.</summary>
    public const string ConfirmsRemoval = "confirms-removal";

    /// <summary>The node can run a container without a network.</summary>
    public const string NoNetwork = "no-network";

    /// <summary>The node can filter a container's outbound traffic.</summary>
    public const string Egress = "egress";

    /// <summary>The node has a proxy that limits a run or sandbox to <see cref="AllowedDomains"/>.</summary>
    public const string Domains = "domains";

    /// <summary>The engine enforces memory limits, including swap.</summary>
    public const string MemoryLimit = "memory-limit";

    /// <summary>The engine enforces CPU limits.</summary>
    public const string CpuLimit = "cpu-limit";

    /// <summary>The engine enforces pid limits.</summary>
    public const string PidsLimit = "pids-limit";

    /// <summary>The engine enforces disk limits.</summary>
    public const string DiskLimit = "disk-limit";

    /// <summary>The node allows privileged containers.</summary>
    public const string Privileged = "privileged";

    private const string LabelPrefix = NodeReports.CapabilityPrefix;
    private const string ConstraintPrefix = "engine.labels." + LabelPrefix;
    private const string ConstraintSuffix = "==true";
    private const string RuntimePrefix = "runtime.";
    private const string DevicePrefix = "device.";

    /// <summary>Gets the engine label that a node sets to <c>true</c> to advertise a capability.</summary>
    public static string Label(string name) => LabelPrefix + name;

    /// <summary>Gets the capability that indicates a container runtime is installed and allowed.</summary>
    public static string Runtime(string runtime) => RuntimePrefix + Encode(runtime);

    /// <summary>Gets the capability that indicates a device is shared.</summary>
    public static string Device(string path) => DevicePrefix + Encode(path.TrimStart('/'));

    /// <summary>Adds the constraint for a capability, unless the task already has it.</summary>
    public static void Require(TaskSpec task, string name)
    {
        string constraint = ConstraintPrefix + name + ConstraintSuffix;
        task.Placement ??= new Placement();
        if (!task.Placement.Constraints.Contains(constraint))
        {
            task.Placement.Constraints.Add(constraint);
        }
    }

    /// <summary>
    /// Adds what a standalone task needs beyond <see cref="AddConstraints"/>, which must be called first: supervision and enforced limits.
    /// </summary>
    public static void RequireStandalone(TaskSpec task)
    {
        foreach (string name in ForLimits(task).Prepend(Supervision))
        {
            Require(task, name);
        }
    }

    /// <summary>Adds the constraints that a spec's settings need, and drops stale ones. An up-to-date spec is not modified.</summary>
    public static void AddConstraints(ServiceSpec spec)
    {
        if (spec.Task is not { } task)
        {
            return;
        }

        string[] needed = [.. ForService(spec)];
        foreach (string constraint in task.Placement?.Constraints.ToArray() ?? [])
        {
            if (FromConstraint(constraint) is { } name && IsDerived(name) && !needed.Contains(name))
            {
                task.Placement!.Constraints.Remove(constraint);
            }
        }

        foreach (string name in needed)
        {
            Require(task, name);
        }
    }

    /// <summary>Applies <see cref="AddConstraints"/> to a copy of a spec.</summary>
    public static ServiceSpec WithConstraints(ServiceSpec spec)
    {
        ServiceSpec copy = spec.Clone();
        AddConstraints(copy);
        return copy;
    }

    /// <summary>Gets the capabilities that a container's <see cref="ContainerSettings"/> need.</summary>
    public static IEnumerable<string> ForContainer(ContainerSpec container)
    {
        if (ContainerSettings.GetRuntime(container) is { } runtime)
        {
            yield return Runtime(runtime);
        }

        if (ContainerSettings.IsPrivileged(container))
        {
            yield return Privileged;
        }

        foreach (SharedDevice device in ContainerSettings.GetDevices(container))
        {
            yield return Device(device.Source);
        }

        if (ContainerSettings.GetDiskLimit(container) is not null)
        {
            yield return DiskLimit;
        }
    }

    /// <summary>Gets the capabilities that a standalone container's limits need. A service's limits are best effort.</summary>
    public static IEnumerable<string> ForLimits(TaskSpec task)
    {
        if (task.Container is not null && task.Resources?.Limits?.MemoryBytes > 0)
        {
            yield return MemoryLimit;
        }

        if (task.Container is not null && task.Resources?.Limits?.NanoCpus > 0)
        {
            yield return CpuLimit;
        }

        if (task is { Container.PidsLimit: > 0 })
        {
            yield return PidsLimit;
        }
    }

    /// <summary>Gets the capability that a constraint requires, or null for any other constraint.</summary>
    public static string? FromConstraint(string constraint) =>
        constraint.StartsWith(ConstraintPrefix, StringComparison.Ordinal) && constraint.EndsWith(ConstraintSuffix, StringComparison.Ordinal)
            ? constraint[ConstraintPrefix.Length..^ConstraintSuffix.Length]
            : null;

    /// <summary>Explains an unmet constraint on a capability or a node reservation. Returns null for any other constraint.</summary>
    public static string? DescribeUnmet(string constraint)
    {
        if (ReservedNodes.FromConstraint(constraint) is { } reservation)
        {
            return $"no reservation for '{reservation}' (set the node label {ReservedNodes.Label} or Placement.ReservedFor)";
        }

        return FromConstraint(constraint) is { } name ? DescribeMissing(name) : null;
    }

    /// <summary>Says what a node without a capability lacks, and how to provide it.</summary>
    public static string DescribeMissing(string name) =>
        name switch
        {
            Supervision => "no support for runs, sandboxes or timeouts (needs a current Swarm agent, not a Docker or SwarmKit worker)",
            NoNetwork => "no support for containers without a network (needs a current Swarm agent with the Docker executor)",
            Egress => "egress rules cannot be enforced (run the node as root on the Docker Engine's Linux host, with iptables, or remove "
                + "AllowInternet and AllowEgress. Runs and sandboxes can use AllowDomains, which needs no root)",
            Domains => "no support for AllowDomains (needs a current Swarm agent with the Docker executor)",
            MemoryLimit => "memory limits cannot be enforced (the Docker Engine needs the memory cgroup with swap accounting)",
            CpuLimit => "CPU limits cannot be enforced (the Docker Engine needs the cpu cgroup)",
            PidsLimit => "pid limits cannot be enforced (the Docker Engine needs the pids cgroup)",
            DiskLimit => "disk limits cannot be enforced (the Docker Engine needs the btrfs or zfs driver, or overlay2 on XFS with pquota)",
            Privileged => "privileged containers are not allowed (set DockerExecutorOptions.AllowPrivileged or swarmd --allow-privileged)",
            _ when name.StartsWith(RuntimePrefix, StringComparison.Ordinal) =>
                $"container runtime '{Decode(name[RuntimePrefix.Length..])}' is not available "
                    + "(register it with Docker, and list it in DockerExecutorOptions.AllowedRuntimes or swarmd --allow-runtime)",
            _ when name.StartsWith(DevicePrefix, StringComparison.Ordinal) =>
                $"device '/{Decode(name[DevicePrefix.Length..])}' is not allowed "
                    + "(list it in DockerExecutorOptions.AllowedDevices or swarmd --allow-device)",
            _ => $"capability '{name}' is missing",
        };

    // Other constraints stay, because a newer client may require a capability that this version does not know.
    private static bool IsDerived(string name) =>
        name is Supervision or NoNetwork or Egress or DiskLimit or Privileged
        || name.StartsWith(RuntimePrefix, StringComparison.Ordinal)
        || name.StartsWith(DevicePrefix, StringComparison.Ordinal);

    private static IEnumerable<string> ForService(ServiceSpec spec)
    {
        if (spec.Annotations?.Labels.ContainsKey(TaskSettings.TimeoutLabel.Name) == true)
        {
            yield return Supervision;
        }

        if (spec.Task.Container is not { } container)
        {
            yield break;
        }

        if (EgressPolicy.GetRequiredCapability(container) is { } network)
        {
            yield return network;
        }

        foreach (string name in ForContainer(container))
        {
            yield return name;
        }
    }

    // Constraint keys allow no slashes. The encoding is reversible, so allowing one name never allows another.
    private static string Encode(string name) =>
        name.Replace("_", "_5F", StringComparison.Ordinal).Replace(".", "_2E", StringComparison.Ordinal).Replace('/', '.');

    private static string Decode(string name) => Uri.UnescapeDataString(name.Replace('.', '/').Replace('_', '%'));
}

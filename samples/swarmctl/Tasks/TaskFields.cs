// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Builds the output of <c>task inspect</c>.</summary>
internal static class TaskFields
{
    /// <summary>Gets the fields of a task.</summary>
    /// <param name="names">The names of services and nodes.</param>
    /// <param name="references">The names of the secrets, configs and volumes that a process references, keyed by ID.</param>
    public static FieldList Of(ClusterTask task, Names names, IReadOnlyDictionary<string, string> references, DateTimeOffset now)
    {
        var fields = new FieldList();
        fields.Add("ID", task.Id);
        fields.Add("Slot", task.Slot.ToString(CultureInfo.InvariantCulture));
        fields.Add("Service", names.Service(task.ServiceId));
        Status(fields, task, now);
        fields.AddIfSet("Node", names.Node(task.NodeId));
        fields.AddHeading("Spec");
        WorkFields.Add(fields, task.Spec, references, " ");
        fields.AddIfSet("Ports", string.Join(", ", Ports(task).Select(Port)));
        fields.AddIfSet("Assigned", string.Join(", ", task.AssignedGenericResources.Select(static r => r.ToString())));
        return fields;
    }

    /// <summary>Formats a port as "8080/tcp", appending the target port if it differs.</summary>
    /// <returns>The formatted port.</returns>
    public static string Port(PortConfig port)
    {
        string protocol = port.Protocol.ToString().ToLowerInvariant();
        uint outer = port.PublishedPort == 0 ? port.TargetPort : port.PublishedPort;
        string text = string.Create(CultureInfo.InvariantCulture, $"{outer}/{protocol}");
        return port.TargetPort == outer || port.TargetPort == 0
            ? text
            : string.Create(CultureInfo.InvariantCulture, $"{text} -> {port.TargetPort}");
    }

    // The node picks a free port when the configured port is 0, so show the reported port instead.
    private static IEnumerable<PortConfig> Ports(ClusterTask task)
    {
        PortConfig[] reported = [.. task.Status?.PortStatus?.Ports ?? Enumerable.Empty<PortConfig>()];
        IEnumerable<PortConfig> configured = task.Endpoint?.Ports ?? Enumerable.Empty<PortConfig>();
        return reported.Concat(configured.Where(g => !Array.Exists(reported, t => IsSamePort(t, g)))).Distinct();
    }

    private static bool IsSamePort(PortConfig reported, PortConfig configured) =>
        configured is { PublishMode: PortConfig.Types.PublishMode.Host, PublishedPort: 0 }
        && reported.TargetPort == configured.TargetPort
        && reported.Protocol == configured.Protocol;

    private static void Status(FieldList fields, ClusterTask task, DateTimeOffset now)
    {
        fields.AddHeading("Status");
        fields.Add("  Desired State", Wire.Name(task.DesiredState));
        fields.Add("  Last State", Wire.Name(task.ObservedState()));
        fields.AddIfSet("  Since", Human.Ago(task.Status?.Timestamp, now));
        fields.AddIfSet("  Message", task.Status.GetDisplayMessage());
        fields.AddIfSet("  Error", task.Status?.Err);
        if (task.Status?.Container is { } container)
        {
            fields.AddIfSet("  ContainerID", container.ContainerId);
            fields.AddIfSet("  Pid", container.Pid == 0 ? "" : container.Pid.ToString(CultureInfo.InvariantCulture));
            bool ended = task.ObservedState().IsTerminal();
            fields.AddIfSet("  ExitCode", ended ? container.ExitCode.ToString(CultureInfo.InvariantCulture) : "");
        }
    }
}

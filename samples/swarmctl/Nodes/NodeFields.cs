// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Builds the <c>node inspect</c> output.</summary>
internal static class NodeFields
{
    /// <summary>Gets the fields to display for a node.</summary>
    /// <param name="leaderOnlyWork">The names of the leader-only work running on the node.</param>
    public static FieldList Of(Node node, IEnumerable<string> leaderOnlyWork, string lastCopies)
    {
        var fields = new FieldList();
        NodeDescription description = node.Description ?? new NodeDescription();
        fields.Add("ID", node.Id);
        fields.AddIfSet("Name", node.Spec?.Annotations?.Name);
        fields.AddIfSet("Hostname", description.Hostname);
        fields.AddIfSet("Version", node.GetVersion());
        fields.AddIfSet("Node Labels", Pairs(node.Spec?.Annotations?.Labels));
        fields.AddIfSet("Leader-only Work", string.Join(", ", leaderOnlyWork));
        fields.AddIfSet("Only Copy Of", lastCopies);
        fields.AddHeading("Status:");
        fields.Add("  State", Wire.Name(node.Status?.State ?? NodeStatus.Types.State.Unknown));
        fields.AddIfSet("  Message", node.Status.GetDisplayMessage());
        fields.Add("  Availability", Wire.Name(node.Spec?.Availability ?? NodeSpec.Types.Availability.Active));
        fields.AddIfSet("  Address", node.Status?.Addr);
        if (node.ManagerStatus is { } manager)
        {
            fields.AddHeading("Manager status:");
            fields.Add("  Address", manager.Addr);
            fields.Add("  Raft status", GetManagerStatus(node));
            fields.Add("  Leader", manager.Leader ? "yes" : "no");
        }

        if (description.Platform is { } platform)
        {
            fields.AddHeading("Platform:");
            fields.Add("  Operating System", platform.Os);
            fields.Add("  Architecture", platform.Architecture);
        }

        if (description.Resources is { } resources)
        {
            fields.AddHeading("Resources:");
            fields.Add("  CPUs", Human.Cpus(resources.NanoCpus));
            fields.Add("  Memory", Human.Bytes(resources.MemoryBytes));
            string generic = string.Join(", ", resources.Generic.Select(Generic));
            fields.AddHeading("  Generic Resources:" + (generic.Length == 0 ? "" : " " + generic));
        }

        Engine(fields, description.Engine);
        return fields;
    }

    /// <summary>Gets a node's manager status.</summary>
    /// <returns>The manager's reachability, JOINING until it can vote, LEAVING during demotion, or an empty string for a worker.</returns>
    public static string GetManagerStatus(Node node)
    {
        if (node.ManagerStatus is { Reachability: not RaftMemberStatus.Types.Reachability.Unknown } status)
        {
            return Wire.Name(status.Reachability);
        }

        if (node.Spec?.DesiredRole == NodeRole.Manager)
        {
            return "JOINING";
        }

        return node.ManagerStatus is null ? "" : "LEAVING";
    }

    private static void Engine(FieldList fields, EngineDescription? engine)
    {
        if (engine is null)
        {
            return;
        }

        if (engine.Plugins.Count > 0)
        {
            fields.AddHeading("Plugins:");
            foreach (var group in engine.Plugins.GroupBy(static p => p.Type).OrderBy(static g => g.Key, StringComparer.Ordinal))
            {
                fields.Add("  " + group.Key, "[" + string.Join(' ', group.Select(static p => p.Name).Order(StringComparer.Ordinal)) + "]");
            }
        }

        fields.AddIfSet("Engine Version", engine.EngineVersion);
        fields.AddLabels("Engine Labels:", "  ", engine.Labels);
    }

    private static string Generic(GenericResource resource) =>
        resource.NamedResourceSpec is { } named
            ? $"{named.Kind}={named.Value}"
            : $"{resource.DiscreteResourceSpec.Kind}={resource.DiscreteResourceSpec.Value.ToString(CultureInfo.InvariantCulture)}";

    private static string Pairs(IEnumerable<KeyValuePair<string, string>>? labels) =>
        string.Join(", ", (labels ?? []).OrderBy(static l => l.Key, StringComparer.Ordinal).Select(static l => $"{l.Key}={l.Value}"));
}

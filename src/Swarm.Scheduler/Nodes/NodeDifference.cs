// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Compares two versions of a node.</summary>
internal static class NodeDifference
{
    public static NodeChangeKinds Between(Node old, Node now)
    {
        if (ReferenceEquals(old, now))
        {
            return NodeChangeKinds.None;
        }

        NodeChangeKinds kinds = NodeChangeKinds.None;
        if (
            old.Status?.State != now.Status?.State
            || old.Spec?.Availability != now.Spec?.Availability
            || IsEngineFull(old) != IsEngineFull(now)
            || OtherCluster.IsClusterStopped(old) != OtherCluster.IsClusterStopped(now)
        )
        {
            kinds |= NodeChangeKinds.Readiness;
        }

        NodeDescription? before = old.Description;
        NodeDescription? after = now.Description;
        if (!ReferenceEquals(before, after))
        {
            kinds |= Equals(before?.Resources, after?.Resources) ? NodeChangeKinds.None : NodeChangeKinds.Capacity;
            kinds |=
                SamePlugins(before?.Engine, after?.Engine) && SameVolumePlugins(before, after)
                    ? NodeChangeKinds.None
                    : NodeChangeKinds.Plugins;
        }

        return SameAttributes(old, now) ? kinds : kinds | NodeChangeKinds.Attributes;
    }

    public static bool IsEngineFull(Node node) => node.Description?.Engine?.Labels.ContainsKey(NodeProblems.EngineFullLabel) == true;

    private static bool SamePlugins(EngineDescription? before, EngineDescription? after) =>
        ReferenceEquals(before, after) || (before is not null && after is not null && before.Plugins.Equals(after.Plugins));

    private static bool SameVolumePlugins(NodeDescription? before, NodeDescription? after) =>
        before is not null && after is not null ? before.CsiInfo.Equals(after.CsiInfo) : (before ?? after)!.CsiInfo.Count == 0;

    private static bool SameAttributes(Node old, Node now) =>
        old.Role == now.Role
        && old.Spec?.DesiredRole == now.Spec?.DesiredRole
        && old.Status?.Addr == now.Status?.Addr
        && old.Description?.Hostname == now.Description?.Hostname
        && Equals(old.Description?.Platform, now.Description?.Platform)
        && SameLabels(old.Spec?.Annotations?.Labels, now.Spec?.Annotations?.Labels)
        && SameLabels(old.Description?.Engine?.Labels, now.Description?.Engine?.Labels);

    private static bool SameLabels(MapField<string, string>? before, MapField<string, string>? after) =>
        ReferenceEquals(before, after) || Equals(before, after) || ((before?.Count ?? 0) == 0 && (after?.Count ?? 0) == 0);
}

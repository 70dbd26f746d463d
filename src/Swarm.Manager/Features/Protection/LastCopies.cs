// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Kind = Swarm.Api.Ext.StoredData.Types.Kind;

namespace Swarm.Manager;

/// <summary>The rule for every way in which a node leaves: not with the last copy of anything, unless it is forced to.</summary>
internal static class LastCopies
{
    public static readonly SpecRule Rule = new(
        NodeData.LastCopyReason,
        SwarmErrorCode.FailedPrecondition,
        "node {0} has the only copy of {1}. {2}"
    );

    private const int MaxNamed = 10;
    private const int MaxNameLength = 64;

    /// <summary>Lists the data that would be lost with a node.</summary>
    public static StoredData[] Find(IStoreReader state, Node node) =>
        MayHaveData(state, node)
            ?
            [
                .. DataProtection
                    .List(state)
                    .Where(data => data.Protection.SoleNodeIds.Contains(node.Id))
                    .OrderBy(static data => data.Kind)
                    .ThenBy(static data => data.Name, StringComparer.Ordinal),
            ]
            : [];

    /// <summary>Rejects the departure of a node that has last copies.</summary>
    /// <param name="isLeaving">Whether the node itself is asking, instead of a user who wants to remove it.</param>
    public static void RequireNone(IStoreReader state, Node node, bool isLeaving)
    {
        if (Find(state, node) is { Length: > 0 } lost)
        {
            throw Rule.Rejection(DataNodes.GetName(state, node.Id), Name(lost), Advise(state, node, lost, isLeaving));
        }
    }

    // A deployment replaces every peer, and most have nothing, so this searches the records without parsing them.
    private static bool MayHaveData(IStoreReader state, Node node)
    {
        byte[] id = Encoding.UTF8.GetBytes(node.Id);
        string[] kinds = [DataLocationRecords.Kind, SandboxRecords.Kind, SnapshotRecords.Kind];
        return node.Description?.Engine?.Labels.ContainsKey(EngineVolumes.Label) == true
            || kinds.SelectMany(state.ResourcesByKind).Any(record => record.Payload.Value.Span.IndexOf(id) >= 0);
    }

    private static string Advise(IStoreReader state, Node node, StoredData[] lost, bool isLeaving)
    {
        // A machine that has rejoined has the same name twice.
        string name = DataNodes.GetName(state, node.Id);
        name = state.All<Node>().Count(other => ObjectNaming.GetName(other) == name) == 1 ? name : node.Id;
        bool isDown = !isLeaving && DataNodes.IsDown(node);
        StoredData[] stuck = Array.FindAll(lost, data => data.IsPerNode || (data.NodeId == node.Id && !NodeData.IsSupported(node)));
        List<string> sentences = [];
        if (stuck.Length < lost.Length)
        {
            bool hasReceiver = state
                .All<Node>()
                .Any(other => other.Id != node.Id && SnapshotHolders.MayHold(other, ReservedNodes.Of(node)));
            string add = hasReceiver ? "" : "add another node that runs containers, ";
            string start = isLeaving || isDown ? "start the node if it is stopped, " : "";
            string finish = isLeaving ? "and then leave again" : "stop it, and remove it again";
            sentences.Add(
                $"To keep the data, {add}{start}run 'swarmctl node drain --move-data {name}' (in C#: Drains.RunAsync with MoveData), {finish}"
            );
        }

        if (stuck.Length > 0)
        {
            sentences.Add($"A drain can't move {Name(stuck)}, so save any files that you need first");
        }

        if (isDown && Array.Exists(lost, static data => data.Kind == Kind.Workspace))
        {
            sentences.Add("If the machine has rejoined as a new node, adopt its workspaces with Sandboxes.AdoptAsync");
        }

        string force = isLeaving ? "leave with --force" : $"run 'swarmctl node rm --force {name}'";
        sentences.Add($"To give the data up, {force} (in C#: force: true)");
        if (node.Spec?.DesiredRole == NodeRole.Manager)
        {
            sentences.Add(
                isLeaving
                    ? $"It is a manager, so before you force it to leave, run 'swarmctl node demote {name}' and wait until "
                        + "'swarmctl node ls' shows no manager status for it"
                    : $"It is a manager, so before you remove it, run 'swarmctl node demote {name}'"
            );
        }

        StoredData[] saved = Array.FindAll(lost, data => data.Protection.Snapshot?.NodeIds.Any(id => id != node.Id) == true);
        if (Array.Exists(saved, static data => data.Kind == Kind.Volume))
        {
            sentences.Add("Afterward, 'swarmctl volume restore' can bring back an older snapshot");
        }
        else if (Array.Exists(saved, static data => data.Kind == Kind.Workspace))
        {
            sentences.Add("Afterward, 'swarmctl sandbox restore' can bring back an older snapshot");
        }

        return string.Join(". ", sentences);
    }

    private static string Name(StoredData[] lost) =>
        string.Join(", ", lost.Take(MaxNamed).Select(Name)) + (lost.Length > MaxNamed ? $" and {lost.Length - MaxNamed} more" : "");

    private static string Name(StoredData data)
    {
        string name = UntrustedText.Sanitize(UntrustedText.Truncate(data.Name, MaxNameLength));
        return data.Kind switch
        {
            Kind.Volume => $"volume {name}",
            Kind.Workspace => $"workspace '{name}'",
            _ => $"snapshot {name}",
        };
    }
}

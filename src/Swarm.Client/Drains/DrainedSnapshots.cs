// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using Kind = Swarm.Api.Ext.StoredData.Types.Kind;

namespace Swarm.Client;

/// <summary>Waits for the workspaces and snapshots of a drained node to be copied elsewhere. Not thread-safe.</summary>
internal sealed class DrainedSnapshots(SwarmClient client, ApiCalls calls, IProgress<string>? progress)
{
    // The leader retries a copy that has failed, so the wait for it ends only once even a slow one would have arrived.
    private const long SlowBytesPerSecond = 5 << 20;
    private static readonly TimeSpan MinPatience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Gets whether the leader would put one node's data on another.</summary>
    public static bool CanReceive(Node node, Node source) =>
        IsLasting(node) && !node.IsEphemeral() && NodeData.IsSupported(node) && ReservedNodes.Of(node) == ReservedNodes.Of(source);

    public static bool IsLasting(Node node) => !IsDown(node) && node.Spec?.Availability != NodeSpec.Types.Availability.Drain;

    /// <summary>Returns sentences about what still depends on the node.</summary>
    public async Task<IReadOnlyList<string>> WaitAsync(string id, CancellationToken cancellationToken)
    {
        int count = 0;
        long changedAt = calls.Time.GetTimestamp();
        while (true)
        {
            List<StoredData> all = await new DataInventoryReader(calls).ListOnNodeAsync(id, cancellationToken);
            all.RemoveAll(static data => data.Kind == Kind.Volume);
            if (all.Count == 0)
            {
                return [];
            }

            Node node = await client.Nodes.GetAsync(id, cancellationToken);
            DrainWaiter.RequireDrained(node);
            bool hasReceiver = (await client.Nodes.ListAsync(cancellationToken: cancellationToken)).Any(other => CanReceive(other, node));
            StoredData[] stranded = [.. all.Where(data => data.Protection.StrandedNodeIds.Contains(id))];

            // A workspace's state follows its task's a moment later.
            StoredData[] pending = [.. all.Where(data => data.Protection.IsPending || (data.IsRunning && data.NodeId == id))];
            StoredData[] retried = [.. stranded.Except(pending).Where(data => hasReceiver && data.Kind == Kind.Snapshot)];
            bool hasChanged = count != pending.Length + retried.Length;
            count = pending.Length + retried.Length;
            changedAt = hasChanged ? calls.Time.GetTimestamp() : changedAt;
            long bytes = retried.Sum(static data => data.Protection.Snapshot?.Size ?? 0);
            bool isPatient = calls.Time.GetElapsedTime(changedAt) <= MinPatience + TimeSpan.FromSeconds(bytes / SlowBytesPerSecond);
            if (IsDown(node) || (pending.Length == 0 && (retried.Length == 0 || !isPatient)))
            {
                return Describe(node, stranded);
            }

            if (hasChanged)
            {
                progress?.Report($"Waiting for the copies of {NameText.List([.. pending.Concat(retried).Select(Name)])}.");
            }

            await Task.Delay(PollInterval, calls.Time, cancellationToken);
        }
    }

    private static bool IsDown(Node node) => node.Status?.State == NodeStatus.Types.State.Down;

    private static string Name(StoredData data) => data.Kind == Kind.Workspace ? $"workspace '{data.Name}'" : $"snapshot {data.Name}";

    private static string[] Describe(Node node, StoredData[] stranded)
    {
        StoredData? explained = Array.Find(stranded, static data => data.Protection.Message.Length > 0);
        string reason = explained is null ? "" : $" ({Name(explained)}: {explained.Protection.Message})";
        return stranded.Length == 0
            ? []
            : [$"No active node has a complete copy of {NameText.List([.. stranded.Select(Name)])}, so keep {NameText.Of(node)}{reason}."];
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Waits for the workspaces and snapshots of a drained node to be copied elsewhere. Not thread-safe.</summary>
internal sealed class DrainedSnapshots(SwarmClient client, ApiCalls calls, IProgress<string>? progress)
{
    // A snapshot doesn't say whether its copy has failed, so the wait for it ends once even a slow copy would have arrived.
    private const long SlowBytesPerSecond = 5 << 20;
    private static readonly TimeSpan MinPatience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Gets whether the leader would put one node's data on another.</summary>
    public static bool CanReceive(Node node, Node source) =>
        IsLasting(node) && !node.IsEphemeral() && NodeData.IsSupported(node) && ReservedNodes.Of(node) == ReservedNodes.Of(source);

    /// <summary>Returns sentences about what still depends on the node.</summary>
    public async Task<IReadOnlyList<string>> WaitAsync(string id, CancellationToken cancellationToken)
    {
        HashSet<string>? awaited = null;
        (int Workspaces, int Snapshots) counts = default;
        long changedAt = calls.Time.GetTimestamp();
        while (true)
        {
            SandboxInfo[] workspaces = await ListWorkspacesAsync(cancellationToken);
            IReadOnlyList<DataSnapshot> snapshots = await OrEmptyAsync(client.Snapshots.ListAsync(cancellationToken: cancellationToken));
            if (workspaces.Length + snapshots.Count == 0)
            {
                return [];
            }

            Node node = await client.Nodes.GetAsync(id, cancellationToken);
            DrainWaiter.RequireDrained(node);
            Node[] others = [.. (await client.Nodes.ListAsync(cancellationToken: cancellationToken)).Where(IsLasting)];
            DataSnapshot[] stranded = [.. snapshots.Where(s => s.NodeIds.Contains(id) && !others.Any(n => s.NodeIds.Contains(n.Id)))];
            DataSnapshot[] copying = [.. stranded.Where(s => !s.IsAutomatic && others.Any(other => CanReceive(other, node)))];

            // In a busy cluster, some workspace is always being saved. Those that begin later, and elsewhere, don't count.
            awaited =
            [
                .. workspaces.Where(w => IsPending(w, id) && (awaited?.Contains(w.Id) != false || Uses(w, id))).Select(static w => w.Id),
            ];
            bool hasChanged = counts != (awaited.Count, copying.Length);
            counts = (awaited.Count, copying.Length);
            changedAt = hasChanged ? calls.Time.GetTimestamp() : changedAt;
            TimeSpan patience = MinPatience + TimeSpan.FromSeconds(copying.Sum(static s => s.Size) / SlowBytesPerSecond);
            if (IsDown(node) || (awaited.Count == 0 && (copying.Length == 0 || calls.Time.GetElapsedTime(changedAt) > patience)))
            {
                return Describe(node, workspaces, stranded);
            }

            if (hasChanged)
            {
                progress?.Report(
                    $"Waiting for the copies of {NameText.List([.. awaited.Select(NameWorkspace), .. copying.Select(Name)])}."
                );
            }

            await Task.Delay(PollInterval, calls.Time, cancellationToken);
        }
    }

    private static bool IsDown(Node node) => node.Status?.State == NodeStatus.Types.State.Down;

    private static bool IsLasting(Node node) => !IsDown(node) && node.Spec?.Availability != NodeSpec.Types.Availability.Drain;

    // A workspace's state follows its task's a moment later.
    private static bool IsPending(SandboxInfo workspace, string nodeId) =>
        workspace.Protection?.IsPending == true
        || (workspace.NodeId == nodeId && workspace.State is SandboxInfo.Types.State.Running or SandboxInfo.Types.State.Suspending);

    private static bool Uses(SandboxInfo workspace, string nodeId) => workspace.NodeId == nodeId || Needs(workspace, nodeId);

    // A leader that predates snapshots reports no protection.
    private static bool Needs(SandboxInfo workspace, string nodeId) =>
        workspace.Protection?.SoleNodeIds.Contains(nodeId) ?? workspace.NodeId == nodeId;

    private static string NameWorkspace(string id) => $"workspace '{id}'";

    private static string Name(DataSnapshot snapshot) =>
        snapshot is { IsAutomatic: true, SandboxId: { } workspace } ? NameWorkspace(workspace) : $"snapshot {snapshot.Id}";

    private static string[] Describe(Node node, SandboxInfo[] workspaces, DataSnapshot[] stranded)
    {
        SandboxInfo[] needing = [.. workspaces.Where(w => Needs(w, node.Id)).OrderBy(static w => w.Id, StringComparer.Ordinal)];
        string[] names = [.. needing.Select(static w => NameWorkspace(w.Id)).Union(stranded.Select(Name))];
        string reason = needing is [{ Protection.Message.Length: > 0 } first, ..] ? $" ('{first.Id}': {first.Protection.Message})" : "";
        return names.Length == 0
            ? []
            : [$"No active node has a complete copy of {NameText.List(names)}, so keep {NameText.Of(node)}{reason}."];
    }

    private static async Task<IReadOnlyList<T>> OrEmptyAsync<T>(Task<IReadOnlyList<T>> list)
    {
        try
        {
            return await list;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
        {
            return [];
        }
    }

    private async Task<SandboxInfo[]> ListWorkspacesAsync(CancellationToken cancellationToken)
    {
        return
        [
            .. (await OrEmptyAsync(ListAsync())).Select(static box => box.Session.Info).Where(static w => w.CanSuspend && w.Exit is null),
        ];

        async Task<IReadOnlyList<Sandbox>> ListAsync() =>
            await client.Sandboxes.ListAsync(cancellationToken: cancellationToken).ToListAsync(cancellationToken);
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Previews or carries out a whole drain. Stores nothing, so it can be repeated after any failure. Not thread-safe.</summary>
internal sealed class DrainRun(SwarmClient client, ApiCalls calls, IReadOnlyCollection<string> ids, DrainOptions options)
{
    // A node goes on reporting a volume for a while after it has moved away.
    private readonly HashSet<(string NodeId, string Name)> _wereMoving = [];

    // The leader's forecast for each move, which is asked for only once.
    private readonly Dictionary<(string NodeId, string Name), string> _refusals = [];

    private IReadOnlyList<Node> _nodes = [];
    private IReadOnlyList<Service> _services = [];
    private IReadOnlyList<ClusterTask> _tasks = [];

    private IEnumerable<Node> Drained => _nodes.Where(node => ids.Contains(node.Id));

    private IEnumerable<Node> Others => _nodes.Where(node => !ids.Contains(node.Id));

    public async Task<DrainPlan> PlanAsync(CancellationToken cancellationToken)
    {
        await ReadAsync(cancellationToken);
        DrainedVolume[] volumes = options.MoveData
            ? await AddRefusalsAsync(await ListVolumesAsync(cancellationToken), cancellationToken)
            : [];
        var sizes = new Dictionary<DrainedVolume, long?>();
        foreach (DrainedVolume volume in volumes.Where(static volume => volume.Fate == VolumeFate.Moves))
        {
            sizes[volume] =
                volume.Reason.Length == 0
                && await client.Volumes.MeasureAsync(volume.Name, volume.Node.Id, cancellationToken) is [var usage]
                    ? usage.Size
                    : null;
        }

        return MovePreview.Add(PlanTasks([.. sizes.Keys]), volumes, sizes, [.. Others]);
    }

    public async Task<DrainResult> RunAsync(CancellationToken cancellationToken)
    {
        await ReadAsync(cancellationToken);
        if (ids.Except(_nodes.Select(static node => node.Id)).FirstOrDefault() is { } unknown)
        {
            throw new SwarmException(SwarmErrorCode.NotFound, $"node {unknown} not found");
        }

        // Only an active node takes a service back if its move fails.
        await MoveAllAsync("No drain was started", cancellationToken);
        await client.Drains.StartAllAsync(PlanTasks([]).NodeIds, options.Deadline, cancellationToken);
        foreach (string id in ids)
        {
            await new DrainWaiter(client.Nodes, client.Tasks, calls, options.Progress).WaitAsync(id, cancellationToken);
        }

        // A workspace's snapshots lock its volumes, and a move gives it new snapshots, so this waits before and after.
        List<string> warnings = await WaitForSnapshotsAsync(cancellationToken);
        if (await MoveAllAsync("The drain stays in effect", cancellationToken))
        {
            warnings = await WaitForSnapshotsAsync(cancellationToken);
        }

        if (options.MoveData && warnings.Count > 0)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the drain has left data behind. {string.Join(' ', warnings).TrimEnd('.')}"
            );
        }

        await ReadAsync(cancellationToken);
        warnings.AddRange(
            from volume in await ListVolumesAsync(cancellationToken)
            where
                volume.Fate == VolumeFate.Moves || (volume.Fate == VolumeFate.Stays && !_wereMoving.Contains((volume.Node.Id, volume.Name)))
            group volume.Name by NameText.Of(volume.Node) into names
            select $"These volumes are still on {names.Key}: {NameText.List([.. names])}."
        );
        return new DrainResult(warnings);
    }

    private DrainPlan PlanTasks(DrainedVolume[] moving) =>
        new DrainPlanner(ids, options.Deadline, _nodes, _tasks, calls.Time.GetUtcNow()) { Moving = moving }.Plan(_services);

    private async Task ReadAsync(CancellationToken cancellationToken)
    {
        DrainRules.ValidateDeadline(DrainRules.WithDeadline(new NodeSpec(), options.Deadline, null));
        _nodes = await client.Nodes.ListAsync(cancellationToken: cancellationToken);
        _services = await client.Services.ListAsync(cancellationToken: cancellationToken);
        _tasks = await client.Tasks.ListAsync(cancellationToken: cancellationToken);
    }

    private async Task<DrainedVolume[]> ListVolumesAsync(CancellationToken cancellationToken) =>
        DrainedVolume.Find(
            Drained,
            await client.Volumes.ListLocalAsync(cancellationToken),
            await client.Volumes.ReadLocationsAsync(null, cancellationToken),
            _services,
            _tasks
        );

    private async Task<DrainedVolume[]> AddRefusalsAsync(DrainedVolume[] volumes, CancellationToken cancellationToken)
    {
        foreach (DrainedVolume volume in volumes.Where(v => v.Fate == VolumeFate.Moves && !_refusals.ContainsKey((v.Node.Id, v.Name))))
        {
            var reference = new VolumeReference { Name = volume.Name, NodeId = volume.Node.Id };
            var move = new DataOperationSpec { MoveVolumes = new() { Volumes = { reference } } };
            _refusals[(volume.Node.Id, volume.Name)] = await new SnapshotCalls(calls).FindRefusalAsync(move, cancellationToken);
        }

        return Array.ConvertAll(volumes, v => v with { Reason = _refusals.GetValueOrDefault((v.Node.Id, v.Name), v.Reason) });
    }

    private async Task<List<string>> WaitForSnapshotsAsync(CancellationToken cancellationToken)
    {
        List<string> warnings = [];
        foreach (string id in ids)
        {
            warnings.AddRange(await new DrainedSnapshots(client, calls, options.Progress).WaitAsync(id, cancellationToken));
        }

        return warnings;
    }

    // Returns whether there was anything to move.
    private async Task<bool> MoveAllAsync(string outcome, CancellationToken cancellationToken)
    {
        HashSet<(string, string)> tried = [];
        while (options.MoveData)
        {
            // A move takes along the other volumes of its tasks.
            await ReadAsync(cancellationToken);
            DrainedVolume[] left = [.. (await ListVolumesAsync(cancellationToken)).Where(static volume => volume.Fate == VolumeFate.Moves)];
            _wereMoving.UnionWith(left.Select(static volume => (volume.Node.Id, volume.Name)));

            // A move that will be refused comes first, so that no service is stopped in vain.
            DrainedVolume[] untried = await AddRefusalsAsync([.. left.Where(v => !tried.Contains((v.Node.Id, v.Name)))], cancellationToken);
            if (untried.MinBy(static volume => volume.Reason.Length == 0) is not { } next)
            {
                break;
            }

            tried.Add((next.Node.Id, next.Name));
            options.Progress?.Report($"Moving volume {next.Name} from {NameText.Of(next.Node)}.");
            try
            {
                string targetId = await MoveAsync(next, cancellationToken);
                string target = _nodes.Where(node => node.Id == targetId).Select(NameText.Of).FirstOrDefault(targetId);
                options.Progress?.Report($"Volume {next.Name} is now on {target}.");
            }
            catch (SwarmException e)
            {
                // Going on could stop the same service again for each of its volumes.
                throw new SwarmException(
                    e.Code,
                    $"volume {next.Name} did not move from {NameText.Of(next.Node)}: {e.Message.TrimEnd('.')}. {outcome}. Try again, or drain "
                        + "without moving data",
                    e
                );
            }
        }

        return tried.Count > 0;
    }

    private async Task<string> MoveAsync(DrainedVolume volume, CancellationToken cancellationToken)
    {
        // The leader doesn't know yet that the other nodes will be drained too, and might choose one of them.
        string?[] targets = Drained.Any(node => node.Id != volume.Node.Id && DrainedSnapshots.CanReceive(node, volume.Node))
            ?
            [
                .. from node in Others
                where DrainedSnapshots.CanReceive(node, volume.Node)
                orderby _tasks.Count(task => task.NodeId == node.Id && task.MustRun()), node.Id
                select node.Id,
            ]
            : [null];
        var move = new LocalVolumeOptions { Node = volume.Node.Id, Progress = options.MoveProgress };
        var refusal = new SwarmException(SwarmErrorCode.FailedPrecondition, "no other node can hold it");
        foreach (string? target in targets)
        {
            try
            {
                return await client.Volumes.MoveAsync(volume.Name, target, move, cancellationToken);
            }
            catch (SwarmException e) when (e.Code is SwarmErrorCode.FailedPrecondition or SwarmErrorCode.AlreadyExists)
            {
                refusal = e;
            }
        }

        throw refusal;
    }
}

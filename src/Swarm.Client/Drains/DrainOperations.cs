// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Moves all tasks off nodes, for example before maintenance. Thread-safe.</summary>
public class DrainOperations
{
    private readonly SwarmClient _client;
    private readonly ApiCalls _calls;

    /// <summary>Initializes a new instance for mocking. Only overridden members are usable.</summary>
    protected DrainOperations()
        : this(TestDoubles.Calls, new SwarmClient(TestDoubles.Invoker)) { }

    internal DrainOperations(ApiCalls calls, SwarmClient client)
    {
        _calls = calls;
        _client = client;
    }

    /// <summary>Previews which tasks a drain would move or stop, without changing anything.</summary>
    /// <param name="ids">The node IDs.</param>
    /// <param name="deadline">See <see cref="StartAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <exception cref="SwarmException">The deadline is out of range, or a call failed.</exception>
    public virtual Task<DrainPlan> PlanAsync(
        IReadOnlyCollection<string> ids,
        TimeSpan? deadline = null,
        CancellationToken cancellationToken = default
    ) => PlanAsync(ids, new DrainOptions { Deadline = deadline }, cancellationToken);

    /// <summary>Previews <see cref="RunAsync"/> without changing anything. The volumes that would move are measured.</summary>
    /// <param name="ids">The node IDs.</param>
    /// <param name="options">The deadline, and whether to move data.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <exception cref="SwarmException">The deadline is out of range, or a call failed.</exception>
    public virtual Task<DrainPlan> PlanAsync(
        IReadOnlyCollection<string> ids,
        DrainOptions options,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(ids);
        ArgumentNullException.ThrowIfNull(options);
        return new DrainRun(_client, _calls, ids, options).PlanAsync(cancellationToken);
    }

    /// <summary>Drains nodes, and waits until their tasks have left and their workspaces and snapshots have copies elsewhere.</summary>
    /// <remarks>
    /// With <see cref="DrainOptions.MoveData"/>, the volumes move first. If a move fails or is canceled, its service starts again where it
    /// was, and no drain is started. You can call this again at any point, and for nodes that are already drained.
    /// </remarks>
    /// <param name="ids">The node IDs.</param>
    /// <param name="options">The deadline, whether to move data, and progress reports.</param>
    /// <param name="cancellationToken">Cancels the current move, or the wait. A drain that has started continues.</param>
    /// <returns>What is left on the nodes.</returns>
    /// <exception cref="SwarmException">
    /// A call failed. Or data was to be moved, but a volume didn't move, or a workspace or a snapshot has no copy elsewhere.
    /// </exception>
    public virtual Task<DrainResult> RunAsync(
        IReadOnlyCollection<string> ids,
        DrainOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(ids);
        return new DrainRun(_client, _calls, [.. ids.Distinct()], options ?? new DrainOptions()).RunAsync(cancellationToken);
    }

    /// <summary>
    /// Starts draining a node. It receives no new tasks, and existing ones leave as described in <see cref="DrainOrder"/>.
    /// </summary>
    /// <param name="id">The node ID.</param>
    /// <param name="deadline">
    /// How long to wait before stopping the remaining tasks, even without replacements, from 0 to 30 days. Defaults to one hour, or to the
    /// deadline of a drain already in progress.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The updated node. Use <see cref="WaitAsync"/> to wait for the drain to finish.</returns>
    /// <exception cref="SwarmException">The deadline is out of range, or the call failed.</exception>
    public virtual Task<Node> StartAsync(string id, TimeSpan? deadline = null, CancellationToken cancellationToken = default) =>
        _client.Nodes.UpdateAsync(
            id,
            spec =>
            {
                spec.Availability = NodeSpec.Types.Availability.Drain;
                DrainRules.SetDeadline(spec, deadline, start: null);
            },
            cancellationToken
        );

    /// <summary>Starts draining several nodes in one transaction, so that no task moves from one of them to another.</summary>
    /// <param name="ids">The node IDs.</param>
    /// <param name="deadline">See <see cref="StartAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the drains have started.</returns>
    /// <remarks>If the leader is a SwarmKit manager, the drains are started one at a time.</remarks>
    /// <exception cref="SwarmException">A node does not exist, the deadline is out of range, or the call failed.</exception>
    public virtual async Task StartAllAsync(
        IEnumerable<string> ids,
        TimeSpan? deadline = null,
        CancellationToken cancellationToken = default
    )
    {
        var request = new Api.Ext.StartDrainsRequest { NodeIds = { ids }, Deadline = deadline?.ToDuration() };
        try
        {
            await ApiCalls.CallAsync(_calls.Drains.StartAsync(request, cancellationToken: cancellationToken));
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
        {
            foreach (string id in request.NodeIds)
            {
                await StartAsync(id, deadline, cancellationToken);
            }
        }
    }

    /// <summary>Waits until a draining node is DOWN, or has no running tasks and its workspaces and snapshots have been copied.</summary>
    /// <param name="id">The node ID.</param>
    /// <param name="progress">
    /// Receives a message as each task progresses, and a warning if workspaces or snapshots still depend on the node.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. The drain continues.</param>
    /// <returns>A task that completes when the drain has finished.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: the node is not set to drain. Other codes: a call failed.</exception>
    public virtual async Task WaitAsync(string id, IProgress<string>? progress = null, CancellationToken cancellationToken = default)
    {
        await new DrainWaiter(_client.Nodes, _client.Tasks, _calls, progress).WaitAsync(id, cancellationToken);
        foreach (string warning in await new DrainedSnapshots(_client, _calls, progress).WaitAsync(id, cancellationToken))
        {
            progress?.Report("Warning: " + warning);
        }
    }
}

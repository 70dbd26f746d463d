// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Moves all tasks off nodes, for example before maintenance. Thread-safe.</summary>
[Experimental("SWARM001")]
public class DrainOperations
{
    private readonly NodeOperations _nodes;
    private readonly ServiceOperations _services;
    private readonly TaskOperations _tasks;
    private readonly ApiCalls _calls;

    /// <summary>Initializes a new instance for mocking. Only overridden members are usable.</summary>
    protected DrainOperations()
        : this(
            new NodeOperations(TestDoubles.Calls),
            new ServiceOperations(TestDoubles.Calls, new TaskOperations(TestDoubles.Calls)),
            new TaskOperations(TestDoubles.Calls),
            TestDoubles.Calls
        ) { }

    internal DrainOperations(NodeOperations nodes, ServiceOperations services, TaskOperations tasks, ApiCalls calls)
    {
        _nodes = nodes;
        _services = services;
        _tasks = tasks;
        _calls = calls;
    }

    /// <summary>Previews which tasks a drain would move or stop, without changing anything.</summary>
    /// <param name="ids">The node IDs.</param>
    /// <param name="deadline">See <see cref="StartAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <exception cref="SwarmException">The deadline is out of range, or a call failed.</exception>
    public virtual async Task<DrainPlan> PlanAsync(
        IReadOnlyCollection<string> ids,
        TimeSpan? deadline = null,
        CancellationToken cancellationToken = default
    )
    {
        DrainRules.ValidateDeadline(DrainRules.WithDeadline(new NodeSpec(), deadline, null));
        IReadOnlyList<Node> nodes = await _nodes.ListAsync(cancellationToken: cancellationToken);
        IReadOnlyList<Service> services = await _services.ListAsync(cancellationToken: cancellationToken);
        IReadOnlyList<ClusterTask> tasks = await _tasks.ListAsync(cancellationToken: cancellationToken);
        return DrainPlan.Of(ids, deadline, nodes, services, tasks, _calls.Time.GetUtcNow());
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
        _nodes.UpdateAsync(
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

    /// <summary>Waits until a draining node has no running tasks or is DOWN.</summary>
    /// <param name="id">The node ID.</param>
    /// <param name="progress">Receives a message as each task progresses, and a final one on completion.</param>
    /// <param name="cancellationToken">Cancels the wait. The drain continues.</param>
    /// <returns>A task that completes when the drain has finished.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: the node is not set to drain. Other codes: a call failed.</exception>
    public virtual Task WaitAsync(string id, IProgress<string>? progress = null, CancellationToken cancellationToken = default) =>
        new DrainWaiter(_nodes, _tasks, _calls, progress).WaitAsync(id, cancellationToken);
}

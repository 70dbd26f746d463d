// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Moves all tasks away from nodes, for example before their maintenance. Thread-safe.</summary>
public class DrainOperations
{
    private readonly NodeOperations _nodes;
    private readonly ServiceOperations _services;
    private readonly TaskOperations _tasks;
    private readonly ApiCalls _calls;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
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

    /// <summary>Gets what a drain of nodes would move and stop. Changes nothing.</summary>
    /// <param name="ids">The ids of the nodes.</param>
    /// <param name="deadline">See <see cref="StartAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <exception cref="SwarmException">The deadline is out of range, or a call failed.</exception>
    public virtual async Task<DrainPlan> PlanAsync(
        IReadOnlyCollection<string> ids,
        TimeSpan? deadline = null,
        CancellationToken cancellationToken = default
    )
    {
        DrainDeadline.Validate(DrainDeadline.With(new NodeSpec(), deadline, null));
        IReadOnlyList<Node> nodes = await _nodes.ListAsync(cancellationToken: cancellationToken);
        IReadOnlyList<Service> services = await _services.ListAsync(cancellationToken: cancellationToken);
        IReadOnlyList<ClusterTask> tasks = await _tasks.ListAsync(cancellationToken: cancellationToken);
        return DrainPlan.Of(ids, deadline, nodes, services, tasks, _calls.Time.GetUtcNow());
    }

    /// <summary>Starts to drain a node. Its tasks leave it as <see cref="DrainOrder"/> describes, and it gets no new ones.</summary>
    /// <param name="id">The id of the node.</param>
    /// <param name="deadline">
    /// The time from now after which the remaining tasks stop, also without a replacement. Range: 0 to 30 days. Default: one hour, or the
    /// deadline of the drain in progress.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The node as stored. <see cref="WaitAsync"/> waits for its tasks.</returns>
    /// <exception cref="SwarmException">The deadline is out of range, or the call failed.</exception>
    public virtual Task<Node> StartAsync(string id, TimeSpan? deadline = null, CancellationToken cancellationToken = default) =>
        _nodes.UpdateAsync(
            id,
            spec =>
            {
                spec.Availability = NodeSpec.Types.Availability.Drain;
                DrainDeadline.Set(spec, deadline, start: null);
            },
            cancellationToken
        );

    /// <summary>Starts to drain several nodes in one transaction, so that no task moves from one of them to another.</summary>
    /// <param name="ids">The ids of the nodes.</param>
    /// <param name="deadline">See <see cref="StartAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the drains have started.</returns>
    /// <remarks>With a SwarmKit manager as the leader, the nodes are drained one after the other.</remarks>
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

    /// <summary>Waits until no task runs on a drained node, or until the node is DOWN.</summary>
    /// <param name="id">The id of the node.</param>
    /// <param name="progress">Receives a sentence for each step of a task, and one at the end.</param>
    /// <param name="cancellationToken">Cancels the wait. The drain continues.</param>
    /// <returns>Completes at the end of the drain.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: the node is not drained. Other codes: a call failed.</exception>
    public virtual Task WaitAsync(string id, IProgress<string>? progress = null, CancellationToken cancellationToken = default) =>
        new DrainWaiter(_nodes, _tasks, _calls, progress).WaitAsync(id, cancellationToken);
}

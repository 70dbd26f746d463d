// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Client.Internal.ApiCalls;
using Filters = Swarm.Api.ListServicesRequest.Types.Filters;
using TaskFilters = Swarm.Api.ListTasksRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Manages and watches services. Specs can reference secrets, configs and networks by name or ID. Thread-safe.</summary>
public class ServiceOperations : ObjectOperations<Service, Filters>
{
    /// <summary>
    /// The <see cref="SwarmException.Reason"/> from <see cref="WaitAsync"/> if the nodes can never run the service as they are set up, or
    /// keep failing to find its image or command.
    /// </summary>
    public const string UnsupportedReason = "unsupported-on-these-nodes";

    private readonly ObjectOperations<ClusterTask, TaskFilters> _tasks;
    private readonly ServiceWaiter _waiter;
    private readonly ReferenceResolver _references;
    private long _connections;

    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected ServiceOperations()
        : this(TestDoubles.Calls, TestDoubles.Tasks) { }

    internal ServiceOperations(ApiCalls calls, ObjectOperations<ClusterTask, TaskFilters> tasks)
        : base(calls, ObjectKind.Service)
    {
        _tasks = tasks;
        _waiter = new ServiceWaiter(this, tasks, calls);
        _references = new ReferenceResolver(calls);
    }

    /// <summary>Gets a service by ID. To look one up by name, use <see cref="ObjectOperations{T, TFilters}.ResolveAsync"/>.</summary>
    /// <param name="id">The service ID.</param>
    /// <param name="insertDefaults">Whether to fill in unset spec fields with their defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="SwarmException">The service does not exist, or the call failed.</exception>
    public virtual async Task<Service> GetAsync(string id, bool insertDefaults = false, CancellationToken cancellationToken = default)
    {
        var request = new GetServiceRequest { ServiceId = id, InsertDefaults = insertDefaults };
        return (await CallAsync(Control.GetServiceAsync(request, cancellationToken: cancellationToken))).Service;
    }

    /// <summary>Gets a handle for waiting on, updating or removing an existing service.</summary>
    /// <param name="reference">An ID or a name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="SwarmException">No service matches, or the reference is ambiguous.</exception>
    public virtual async Task<ServiceHandle> GetHandleAsync(string reference, CancellationToken cancellationToken = default) =>
        new(this, await ResolveAsync(reference, cancellationToken));

    /// <summary>Creates a service.</summary>
    /// <param name="spec">The service spec, for example from <see cref="Swarm.Core.ServiceBuilder.Replicated"/>.</param>
    /// <param name="cancellationToken">Cancels the call. The service may still be created.</param>
    /// <returns>A handle that you can use to wait until the service is running.</returns>
    /// <exception cref="SwarmException">The spec is invalid, the name is already in use, or the call failed.</exception>
    public virtual async Task<ServiceHandle> CreateAsync(ServiceSpec spec, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(spec);

        // Add the node capability constraints here, because a SwarmKit leader does not derive them.
        spec = NodeCapabilities.WithConstraints(spec);
        var request = new CreateServiceRequest { Spec = await _references.ResolveAsync(spec, cancellationToken) };
        return new ServiceHandle(
            this,
            (await CallAsync(Control.CreateServiceAsync(request, cancellationToken: cancellationToken))).Service
        );
    }

    /// <summary>Creates a service, or updates the one with the same name. Call this for a service that every start declares.</summary>
    /// <remarks>
    /// An unchanged spec restarts no tasks. As with <see cref="UpdateIfChangedAsync"/>, it resumes a paused update and reruns a batch job.
    /// Several instances of an application can make this call at the same time.
    /// </remarks>
    /// <param name="spec">The complete service spec. It replaces any changes made to the service since, except by autoscaling.</param>
    /// <param name="cancellationToken">Cancels the call. The change may still be committed.</param>
    /// <returns>A handle that you can use to wait until the service is running.</returns>
    /// <exception cref="SwarmException">The spec is invalid, it changes the service's mode, or a call failed.</exception>
    public virtual async Task<ServiceHandle> CreateOrUpdateAsync(ServiceSpec spec, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(spec);
        var byName = new Filters { Names = { spec.Annotations?.Name ?? "" } };
        if (await ListAsync(byName, cancellationToken) is not [var stored])
        {
            try
            {
                return await CreateAsync(spec, cancellationToken);
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.AlreadyExists)
            {
                if (await ListAsync(byName, cancellationToken) is not [var concurrent])
                {
                    throw;
                }

                stored = concurrent;
            }
        }

        ServiceSpec desired = await _references.ResolveAsync(NodeCapabilities.WithConstraints(spec), cancellationToken);
        return NeedsUpdate(stored, Redeploy(desired, stored.Spec))
            ? await UpdateAsync(stored.Id, current => Redeploy(desired, current), cancellationToken)
            : new ServiceHandle(this, stored);
    }

    /// <summary>Edits a service's spec. If a concurrent update conflicts, rereads the service and retries, for up to 20 attempts.</summary>
    /// <param name="id">The service ID or name.</param>
    /// <param name="change">
    /// A callback that modifies the spec in place. It may be called more than once. To return a new spec or a builder, use
    /// <see cref="UpdateAsync"/>.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A handle to the updated service.</returns>
    /// <exception cref="SwarmException">The new spec is invalid, or the call failed.</exception>
    public virtual Task<ServiceHandle> EditAsync(string id, Action<ServiceSpec> change, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        return UpdateAsync(
            id,
            spec =>
            {
                change(spec);
                return spec;
            },
            cancellationToken
        );
    }

    /// <inheritdoc cref="UpdateAsync"/>
    /// <remarks>
    /// A builder works on a copy of the spec. Without this overload, a callback that returns a builder would compile but have no effect.
    /// </remarks>
    public virtual Task<ServiceHandle> EditAsync(
        string id,
        Func<ServiceSpec, ServiceBuilder> change,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(change);
        return UpdateAsync(id, spec => change(spec), cancellationToken);
    }

    /// <summary>
    /// Replaces a service's spec. If a concurrent update conflicts, rereads the service and retries, for up to 20 attempts.
    /// </summary>
    /// <param name="id">The service ID or name.</param>
    /// <param name="change">
    /// A callback that builds the new spec from the current one, for example with <see cref="Swarm.Core.ServiceBuilder.From"/>. It may be
    /// called more than once.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A handle to the updated service.</returns>
    /// <exception cref="SwarmException">The new spec is invalid, or the call failed.</exception>
    public virtual Task<ServiceHandle> UpdateAsync(
        string id,
        Func<ServiceSpec, ServiceSpec> change,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(change);
        return ReadModifyWriteAsync(
            () => ResolveAsync(id, cancellationToken),
            GetSettings,
            async service =>
            {
                ServiceSpec spec = await _references.ResolveAsync(change(service.Spec.Clone()), cancellationToken);
                if (IsRunOnceJob(service) && IsUnchanged(spec, service.Spec))
                {
                    return new ServiceHandle(this, service);
                }

                return await SendUpdateAsync(
                    new UpdateServiceRequest
                    {
                        ServiceId = service.Id,
                        ServiceVersion = service.Meta.Version,
                        Spec = NodeCapabilities.WithConstraints(spec),
                    },
                    cancellationToken
                );
            }
        );
    }

    /// <summary>
    /// Updates a service only if its spec would change, because a no-op update overwrites the spec saved for rollback. As in Docker, an
    /// unchanged spec is still written to resume a paused update or to rerun a batch job, unless the job never restarts. It is also written
    /// after an automatic rollback, to clear the failed update's status.
    /// </summary>
    /// <param name="service">The current service.</param>
    /// <param name="change">
    /// A callback that modifies the spec in place. It may be called more than once. A <see cref="ServiceBuilder"/> works on a copy, so it
    /// has no effect here.
    /// </param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>Whether the service was updated.</returns>
    /// <exception cref="SwarmException">The new spec is invalid, or a call failed.</exception>
    public virtual async Task<bool> UpdateIfChangedAsync(
        Service service,
        Action<ServiceSpec> change,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(service);
        ArgumentNullException.ThrowIfNull(change);
        ServiceSpec desired = service.Spec.Clone();
        change(desired);
        if (!NeedsUpdate(service, desired))
        {
            return false;
        }

        await EditAsync(service.Id, change, cancellationToken);
        return true;
    }

    /// <summary>Rolls a service back to the spec it had before the last update.</summary>
    /// <param name="id">The service ID or name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A handle to the service with the restored spec.</returns>
    /// <exception cref="SwarmException">There is no previous spec, or the call failed.</exception>
    public virtual Task<ServiceHandle> RollBackAsync(string id, CancellationToken cancellationToken = default) =>
        ReadModifyWriteAsync(
            () => ResolveAsync(id, cancellationToken),
            GetSettings,
            async service =>
            {
                if (service.PreviousSpec is null)
                {
                    // Fail here because the manager's error identifies the service only by ID and suggests no next step.
                    string name = ObjectNaming.GetName(service);
                    throw new SwarmException(
                        SwarmErrorCode.FailedPrecondition,
                        $"service {name} does not have a previous spec: it never changed, or its last update was already rolled back. "
                            + $"\"swarmctl service history {name}\" lists its revisions (in C#: Services.GetHistoryAsync)"
                    );
                }

                return await SendUpdateAsync(
                    new UpdateServiceRequest
                    {
                        ServiceId = service.Id,
                        ServiceVersion = service.Meta.Version,
                        Spec = service.Spec,
                        Rollback = UpdateServiceRequest.Types.Rollback.Previous,
                    },
                    cancellationToken
                );
            }
        );

    /// <summary>Rolls a service back to an earlier revision.</summary>
    /// <param name="id">The service ID or name.</param>
    /// <param name="revision">The revision number, from <see cref="GetHistoryAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A handle to the service with the restored spec.</returns>
    /// <exception cref="SwarmException">
    /// The revision is not in the history (FailedPrecondition), its spec references a removed object, or the call failed.
    /// </exception>
    public virtual Task<ServiceHandle> RollBackAsync(string id, ulong revision, CancellationToken cancellationToken = default) =>
        ReadModifyWriteAsync(
            () => ResolveAsync(id, cancellationToken),
            GetSettings,
            async service =>
            {
                var request = new RollBackToRevisionRequest
                {
                    ServiceId = service.Id,
                    ServiceVersion = service.Meta.Version.Index,
                    Revision = revision,
                };
                try
                {
                    RollBackToRevisionResponse response = await CallAsync(
                        Calls.Revisions.RollBackAsync(request, cancellationToken: cancellationToken)
                    );
                    return new ServiceHandle(this, response.Service);
                }
                catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
                {
                    return await UpdateToRevisionAsync(service, revision, cancellationToken);
                }
            }
        );

    /// <summary>Promotes a canary update, rolling it out to the remaining tasks. See <see cref="ServiceBuilder.Canary"/>.</summary>
    /// <param name="id">The service ID or name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A handle that you can use to wait for the rollout.</returns>
    /// <exception cref="SwarmException">The service has no canaries (FailedPrecondition), or the call failed.</exception>
    public virtual async Task<ServiceHandle> PromoteAsync(string id, CancellationToken cancellationToken = default)
    {
        Service service = await ResolveAsync(id, cancellationToken);
        var request = new PromoteRequest { ServiceId = service.Id, SpecVersion = service.SpecVersion?.Index ?? 0 };
        PromoteResponse response = await CallAsync(
            Calls.Revisions.PromoteAsync(request, cancellationToken: cancellationToken),
            "the leader does not support canaries"
        );
        return new ServiceHandle(this, response.Service);
    }

    /// <summary>
    /// Unpins tasks that are waiting for the node that holds their local volumes, so they can start on any node. They prefer a node with a
    /// volume of the same name, and otherwise get an empty volume. No data is deleted.
    /// </summary>
    /// <param name="id">The service ID or name.</param>
    /// <param name="slot">A single slot to unpin. Default: all waiting slots.</param>
    /// <param name="copies">Maps each volume name to the ID of a node that holds a copy. The task is then pinned to that copy.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The previous data locations.</returns>
    /// <exception cref="SwarmException">
    /// No matching task is waiting or a copy is unusable (FailedPrecondition), or the call failed.
    /// </exception>
    public virtual async Task<IReadOnlyList<DataLocation>> ForgetDataAsync(
        string id,
        ulong? slot = null,
        IReadOnlyDictionary<string, string>? copies = null,
        CancellationToken cancellationToken = default
    )
    {
        var request = new ForgetDataRequest { ServiceId = await FindIdAsync(id, cancellationToken) };
        request.Copies.Add(copies?.ToDictionary() ?? []);
        if (slot is not null)
        {
            request.Slots.Add(slot.Value);
        }

        ForgetDataResponse response = await CallAsync(
            Calls.DataLocations.ForgetAsync(request, cancellationToken: cancellationToken),
            "the leader does not support pinning tasks to their data"
        );
        return response.Locations;
    }

    /// <summary>Checks, without applying it, whether a spec would separate tasks from their local volumes or leave them pending.</summary>
    /// <param name="spec">The new spec.</param>
    /// <param name="stored">The current spec, or null for a new service.</param>
    /// <param name="removed">The names of services that will be removed first. Default: none.</param>
    /// <param name="planned">The specs being deployed along with this one. Default: none.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>One message per risk, without a trailing period.</returns>
    /// <exception cref="SwarmException">A call failed.</exception>
    public virtual async Task<IReadOnlyList<string>> FindDataRisksAsync(
        ServiceSpec spec,
        ServiceSpec? stored,
        IReadOnlyCollection<string>? removed = null,
        IReadOnlyCollection<ServiceSpec>? planned = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(spec);
        List<string> risks = [];
        if (stored?.Task?.Container is not null && DataNotes.StopsTasks(stored, spec) && !LocalVolumes.MayLoseData(spec.Annotations))
        {
            risks.AddRange(await FindAnonymousVolumesAsync(stored.Annotations.Name, cancellationToken));
        }

        // The Docker CLI creates a stack's services one at a time, so the service that writes to the volume may not exist yet.
        bool mayGetWriter = planned is null && spec.Annotations.Labels.ContainsKey(ObjectNaming.StackLabel);
        string[] read = mayGetWriter ? [] : [.. LocalVolumes.GetReadSources(spec.Task).Except(LocalVolumes.GetReadSources(stored?.Task))];
        if (LocalVolumes.GetSources(spec.Task).Count == 0 && LocalVolumes.GetSources(stored?.Task).Count == 0 && read.Length == 0)
        {
            return risks;
        }

        IReadOnlyList<Node> nodes = await new NodeOperations(Calls).ListAsync(cancellationToken: cancellationToken);
        risks.AddRange(DataNotes.FindRisks(spec, stored, await ListLocationsAsync(spec, cancellationToken), nodes));
        string[] added = [.. LocalVolumes.GetSources(spec.Task).Except(LocalVolumes.GetSources(stored?.Task))];
        if (added.Length == 0 && read.Length == 0)
        {
            return risks;
        }

        removed ??= [];
        Service[] services = [.. (await ListAsync(cancellationToken: cancellationToken)).ExceptBy(removed, ObjectNaming.GetName)];
        risks.AddRange(DataNotes.FindOtherWriters(spec, added, services));
        risks.AddRange(DataNotes.FindMissingRead(spec, read, [.. services.Select(static s => s.Spec), .. planned ?? []], nodes));
        if (stored is null)
        {
            IReadOnlyList<DataLocation> all = await new VolumeOperations(Calls).ListLocationsAsync(null, cancellationToken);
            risks.AddRange(DataNotes.FindAbandoned(spec, removed, all, services));
        }

        return risks;
    }

    /// <summary>Checks whether a service's tasks write to anonymous volumes, such as a <c>VOLUME</c> declared by the image.</summary>
    /// <remarks>Docker's agent does not report anonymous volumes.</remarks>
    /// <param name="id">The service ID or name.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>A warning without a trailing period, or an empty list.</returns>
    /// <exception cref="SwarmException">The service does not exist, or a call failed.</exception>
    public virtual async Task<IReadOnlyList<string>> FindAnonymousVolumesAsync(string id, CancellationToken cancellationToken = default) =>
        [
            .. DataNotes.FindAnonymous(
                await _tasks.ListAsync(new() { ServiceIds = { await FindIdAsync(id, cancellationToken) } }, cancellationToken)
            ),
        ];

    /// <summary>Gets a service's current and previous specs.</summary>
    /// <remarks>Managers keep the last 10 specs, without registry credentials.</remarks>
    /// <param name="id">The service ID or name.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The revisions.</returns>
    /// <exception cref="SwarmException">The service does not exist, or a call failed.</exception>
    public virtual async Task<ServiceHistory> GetHistoryAsync(string id, CancellationToken cancellationToken = default) =>
        await ReadHistoryAsync(await ResolveAsync(id, cancellationToken), cancellationToken);

    /// <summary>Gets the running task count for each of the specified services.</summary>
    /// <param name="ids">The service IDs.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The counts, in the same order as the IDs. Unknown services have counts of zero.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public virtual async Task<IReadOnlyList<ListServiceStatusesResponse.Types.ServiceStatus>> GetStatusesAsync(
        IEnumerable<string> ids,
        CancellationToken cancellationToken = default
    )
    {
        var request = new ListServiceStatusesRequest { Services = { ids } };
        return (await CallAsync(Control.ListServiceStatusesAsync(request, cancellationToken: cancellationToken))).Statuses;
    }

    /// <summary>Removes a service without waiting for the cluster to stop its tasks.</summary>
    /// <param name="id">The service ID or name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the service is removed.</returns>
    /// <exception cref="SwarmException">The service does not exist, or the call failed.</exception>
    public virtual async Task RemoveAsync(string id, CancellationToken cancellationToken = default)
    {
        var request = new RemoveServiceRequest { ServiceId = await FindIdAsync(id, cancellationToken) };
        await CallAsync(Control.RemoveServiceAsync(request, cancellationToken: cancellationToken));
    }

    /// <summary>Removes a service and waits for its tasks to stop.</summary>
    /// <param name="id">The service ID or name.</param>
    /// <param name="options">The options that specify the timeout.</param>
    /// <param name="cancellationToken">Cancels the wait without undoing the removal.</param>
    /// <returns>A task that completes when the service's tasks have stopped.</returns>
    /// <exception cref="SwarmException">
    /// The service does not exist, a call failed, or a task did not stop in time (DeadlineExceeded, with its node in the message).
    /// </exception>
    public virtual async Task RemoveAsync(string id, ServiceWaitOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        string found = await FindIdAsync(id, cancellationToken);
        await RemoveAsync(found, cancellationToken);
        await _waiter.WaitForRemovalAsync(found, options, cancellationToken);
    }

    /// <summary>Gets a service's progress toward its desired state.</summary>
    /// <param name="id">The service ID or name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The current progress.</returns>
    /// <exception cref="SwarmException">The service does not exist, or the call failed.</exception>
    public virtual async Task<ServiceProgress> GetProgressAsync(string id, CancellationToken cancellationToken = default)
    {
        Service service = await ResolveAsync(id, cancellationToken);
        IReadOnlyList<ClusterTask> tasks = await _tasks.ListAsync(new() { ServiceIds = { service.Id } }, cancellationToken);
        return ServiceProgress.Of(service, tasks);
    }

    /// <summary>
    /// Explains in plain language why a service's tasks are not running, which nodes cannot run them, and why earlier tasks stopped.
    /// </summary>
    /// <param name="id">The service ID or name.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The explanation. To build one from objects you already have, use <see cref="ServiceExplanation.Of"/>.</returns>
    /// <exception cref="SwarmException">The service does not exist, or a call failed.</exception>
    public virtual async Task<ServiceExplanation> ExplainAsync(string id, CancellationToken cancellationToken = default)
    {
        Service service = await ResolveAsync(id, cancellationToken);
        IReadOnlyList<ClusterTask> tasks = await _tasks.ListAsync(cancellationToken: cancellationToken);
        IReadOnlyList<Node> nodes = await new NodeOperations(Calls).ListAsync(cancellationToken: cancellationToken);
        IReadOnlyList<Service>? services =
            service.Spec.Annotations.GetStartDependencies().Count > 0 ? await ListAsync(cancellationToken: cancellationToken) : null;
        ServiceExplanation story = ServiceExplanation.Of(service, tasks, nodes, Calls.Time.GetUtcNow(), services);
        if (LocalVolumes.GetSources(service.Spec.Task).Count > 0)
        {
            story = story with
            {
                Data = DataNotes.Describe(service.Spec, await ListLocationsAsync(service.Spec, cancellationToken), nodes),
            };
        }

        IEnumerable<string> notes = DataNotes.FindAnonymous(tasks.Where(task => task.ServiceId == service.Id));
        if (LocalVolumes.GetReadSources(service.Spec.Task).Count > 0)
        {
            notes = notes.Concat(
                DataNotes.DescribeRead(service.Spec, await new VolumeOperations(Calls).ListLocationsAsync(null, cancellationToken))
            );
        }

        story = story with { Data = [.. story.Data, .. notes] };
        if (BatchJobSchedule.Has(service.Spec))
        {
            return story.WithSchedule(service, (await ReadHistoryAsync(service, cancellationToken)).Schedule);
        }

        if (ScaledReplicas.FindRange(service.Spec) is not null)
        {
            ScalingStatus scaling = (await ReadHistoryAsync(service, cancellationToken)).Scaling;
            return story with { Summary = story.Summary + ScalingNotes.ExplainLastTask(service, nodes), Scaling = scaling };
        }

        if (ScalingNotes.CanHaveScaled(service))
        {
            ServiceHistory history = await ReadHistoryAsync(service, cancellationToken);
            return story with
            {
                Summary = story.Summary + ScalingNotes.ExplainDisabled(service, history.Revisions.Select(static r => r.Spec)),
            };
        }

        return story;
    }

    /// <summary>
    /// Finds a service's published ports that are not working on some nodes, for example because another process is using them.
    /// </summary>
    /// <param name="id">The service ID or name.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>One message per problem, with a suggested fix and no trailing period, or an empty list if all ports are working.</returns>
    /// <exception cref="SwarmException">The service does not exist, or a call failed.</exception>
    public virtual async Task<IReadOnlyList<string>> FindPortProblemsAsync(string id, CancellationToken cancellationToken = default)
    {
        Service service = await ResolveAsync(id, cancellationToken);
        return service.Endpoint is { Ports.Count: > 0 }
            ? PortReports.Find(service, await new NodeOperations(Calls).ListAsync(cancellationToken: cancellationToken))
            : [];
    }

    /// <summary>Waits until the running tasks match the current spec.</summary>
    /// <remarks>
    /// <para>
    /// This method watches for changes, so a fake clock only has to advance for timeouts, retries and configured delays. It fails after
    /// five seconds if every node lacks something that the service needs, such as an executor, runtime, device, root access or enough total
    /// memory. It fails after three attempts to find a missing image or command, or after one if the restart delay exceeds 10 seconds. A
    /// missing command in a container with an init process counts as a crash, so the wait continues.
    /// </para>
    /// <para>
    /// It also fails after five seconds if the image is for another platform, the Docker Engine is too old, the nodes can't use the Docker
    /// socket or enforce a limit, or a host port or a per-node limit leaves too few places for the replicas. The three attempts use
    /// different nodes where possible.
    /// </para>
    /// <para>
    /// It keeps waiting for free capacity, for a suitable node that is down or starting, for an engine or registry that isn't responding,
    /// and for a node that meets the constraints.
    /// </para>
    /// </remarks>
    /// <param name="id">The service ID or name.</param>
    /// <param name="options">The timeout and other wait options, or null for the defaults.</param>
    /// <param name="progress">Receives each progress change. <c>Report</c> is called synchronously.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>
    /// The final progress. Its phase is <see cref="ServicePhase.Converged"/>, or <see cref="ServicePhase.Canary"/> if the update needs
    /// manual promotion. An automatic promotion delay does not count toward the timeout.
    /// </returns>
    /// <exception cref="SwarmException">
    /// The update is paused or no node can ever run the service (FailedPrecondition), the wait timed out (DeadlineExceeded, with the last
    /// known reason), the service was removed, or a call failed. A service that no node can run starts once a node is set up for it.
    /// </exception>
    public virtual async Task<ServiceProgress> WaitAsync(
        string id,
        ServiceWaitOptions? options = null,
        IProgress<ServiceProgress>? progress = null,
        CancellationToken cancellationToken = default
    ) =>
        await _waiter.WaitForConvergenceAsync(
            (await ResolveAsync(id, cancellationToken)).Id,
            options ?? new ServiceWaitOptions(),
            progress,
            cancellationToken
        );

    /// <summary>Connects to a TCP port of one of a service's running tasks, in round-robin order.</summary>
    /// <remarks>The port does not have to be published, and the node does not need root. The connection is relayed by the nodes.</remarks>
    /// <param name="id">The service ID or name.</param>
    /// <param name="port">The port that the tasks listen on, from 1 to 65,535.</param>
    /// <param name="cancellationToken">Cancels the attempt. It has no effect on an established connection.</param>
    /// <returns>The connection, which the caller disposes.</returns>
    /// <exception cref="SwarmException">
    /// The service does not exist, no task is running (Unavailable), or up to three tasks were tried and none accepted the connection.
    /// </exception>
    public virtual async Task<TaskConnection> ConnectAsync(string id, int port, CancellationToken cancellationToken = default)
    {
        const int MaxAttempts = 3;
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(port);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, ushort.MaxValue);
        var filters = new TaskFilters { ServiceIds = { await FindIdAsync(id, cancellationToken) }, DesiredStates = { TaskState.Running } };
        ClusterTask[] running =
        [
            .. (await _tasks.ListAsync(filters, cancellationToken)).Where(static t => t.ObservedState() == TaskState.Running),
        ];

        long first = Interlocked.Increment(ref _connections);
        int attempts = Math.Min(running.Length, MaxAttempts);
        for (int i = 0; i < attempts; i++)
        {
            try
            {
                return await Calls.ConnectAsync(running[(first + i) % running.Length].Id, port, cancellationToken);
            }
            catch (SwarmException) when (i < attempts - 1)
            {
                // The task may have just stopped. No data was sent to it.
            }
        }

        throw new SwarmException(SwarmErrorCode.Unavailable, $"service {id} has no running task. Wait for it with WaitAsync");
    }

    /// <summary>
    /// Watches services. The watch resumes after a lost connection or leader change without missing or duplicating changes.
    /// </summary>
    /// <param name="service">The ID or name of a single service to watch. Default: all services.</param>
    /// <param name="namePrefix">A name prefix to filter by. Default: all names.</param>
    /// <param name="options">The watch options. By default, existing services are reported first.</param>
    /// <param name="cancellationToken">Cancels the watch.</param>
    /// <returns>A stream of changes that continues until an error occurs or the caller stops reading.</returns>
    /// <exception cref="SwarmException">The service does not exist, or the managers were unreachable for too long.</exception>
    public virtual IAsyncEnumerable<ObjectChange<Service>> WatchAsync(
        string? service = null,
        string? namePrefix = null,
        ObjectWatchOptions? options = null,
        CancellationToken cancellationToken = default
    ) => WatchByNameAsync(service, namePrefix, options, cancellationToken);

    private Task<IReadOnlyList<DataLocation>> ListLocationsAsync(ServiceSpec spec, CancellationToken cancellationToken) =>
        new VolumeOperations(Calls).ListLocationsAsync(spec.Annotations.Name, cancellationToken);

    private async Task<ServiceHistory> ReadHistoryAsync(Service service, CancellationToken cancellationToken)
    {
        var request = new ListResourcesRequest
        {
            Filters = new()
            {
                NamePrefixes =
                {
                    ServiceRevisions.GetNamePrefix(service.Id),
                    ManagerRecords.GetName(ManagerRecords.ScalingKind, service.Id),
                    ManagerRecords.GetName(ManagerRecords.ScheduleKind, service.Id),
                    ManagerRecords.GetChangePrefix(service.Id),
                },
            },
        };
        ListResourcesResponse stored = await CallAsync(Control.ListResourcesAsync(request, cancellationToken: cancellationToken));
        return ServiceHistory.Of(service, stored.Resources);
    }

    // SwarmKit managers retain the history but cannot roll back to a revision, so apply its spec as a regular update.
    private async Task<ServiceHandle> UpdateToRevisionAsync(Service service, ulong revision, CancellationToken cancellationToken)
    {
        ServiceHistory history = await ReadHistoryAsync(service, cancellationToken);
        ServiceSpec spec = history.Revisions.FirstOrDefault(r => r.Number == revision)?.Spec
            ?? throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the history of service {service.Spec.Annotations.Name} does not contain the spec of revision {revision}"
            );

        // The history contains no credentials for registries.
        ContainerSpec? current = service.Spec.Task?.Container;
        if (
            spec.Task?.Container is { } container
            && current?.PullOptions is not null
            && ImageReference.HaveSameRegistry(container.Image, current.Image)
        )
        {
            spec = spec.WithTask(spec.Task.WithContainer(container.WithPullOptions(current.PullOptions)));
        }

        return await SendUpdateAsync(
            new UpdateServiceRequest
            {
                ServiceId = service.Id,
                ServiceVersion = service.Meta.Version,
                Spec = spec,
            },
            cancellationToken
        );
    }

    // The spec alone does not reveal every update, because resubmitting the same spec reruns a batch job.
    private static object GetSettings(Service service) => (service.Spec, service.SpecVersion, service.JobStatus);

    // A name made of 25 lowercase letters and digits is mistaken for an ID, so such a service must be referenced by its ID.
    private async Task<string> FindIdAsync(string reference, CancellationToken cancellationToken) =>
        ObjectNaming.IsId(reference) ? reference : (await ResolveAsync(reference, cancellationToken)).Id;

    // As in Docker, managers start a new run for every update, even one that changes nothing.
    private static bool IsRunOnceJob(Service service) =>
        service.IsBatchJob() && service.Spec.Task?.Restart?.Condition == RestartPolicy.Types.RestartCondition.None;

    private static bool NeedsUpdate(Service service, ServiceSpec desired)
    {
        bool isPaused =
            service.UpdateStatus?.State is UpdateStatus.Types.UpdateState.Paused or UpdateStatus.Types.UpdateState.RollbackPaused;
        bool isRolledBack = service is { PreviousSpec: null, UpdateStatus.State: UpdateStatus.Types.UpdateState.RollbackCompleted };
        return !desired.Equals(service.Spec) || (service.IsBatchJob() && !IsRunOnceJob(service)) || isPaused || isRolledBack;
    }

    // Carries over what the cluster maintains in a spec, so that it does not count as a change.
    private static ServiceSpec Redeploy(ServiceSpec desired, ServiceSpec stored)
    {
        ServiceSpec spec = ScaledReplicas
            .Resolve(ScaledReplicas.Deploy(BatchJobSchedule.PreservePausedState(desired, stored), stored), stored)
            .Clone();
        if (stored.Annotations.Labels.TryGetValue(TraceLabel.Name, out string? trace))
        {
            spec.Annotations.Labels[TraceLabel.Name] = trace;
        }

        if (spec.Task is { ForceUpdate: 0 } task)
        {
            task.ForceUpdate = stored.Task.ForceUpdate;
        }

        SpecNormalizer.Keep(spec, stored);
        return spec;
    }

    private static bool IsUnchanged(ServiceSpec requested, ServiceSpec stored)
    {
        ServiceSpec normalized = requested.Clone();
        SpecNormalizer.Keep(normalized, stored);
        return normalized.Equals(stored);
    }

    private async Task<ServiceHandle> SendUpdateAsync(UpdateServiceRequest request, CancellationToken cancellationToken) =>
        new(this, (await CallAsync(Control.UpdateServiceAsync(request, cancellationToken: cancellationToken))).Service);

    private protected override Task<Service> SendGetAsync(string id, CancellationToken cancellationToken) =>
        GetAsync(id, insertDefaults: false, cancellationToken);

    private protected override async Task<IReadOnlyList<Service>> SendListAsync(Filters filters, CancellationToken cancellationToken) =>
        (await CallAsync(Control.ListServicesAsync(new() { Filters = filters }, cancellationToken: cancellationToken))).Services;

    private protected override (RepeatedField<string> Names, RepeatedField<string> IdPrefixes) GetLists(Filters filters) =>
        (filters.Names, filters.IdPrefixes);
}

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

/// <summary>
/// Reads, changes and watches services. The specs can contain the names of secrets, configs and networks instead of their ids. Thread-safe.
/// </summary>
public class ServiceOperations : ObjectOperations<Service, Filters>
{
    private readonly ObjectOperations<ClusterTask, TaskFilters> _tasks;
    private readonly ServiceWaiter _waiter;
    private readonly ReferenceResolver _references;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected ServiceOperations()
        : this(TestDoubles.Calls, TestDoubles.Tasks) { }

    internal ServiceOperations(ApiCalls calls, ObjectOperations<ClusterTask, TaskFilters> tasks)
        : base(calls, ObjectKind.Service)
    {
        _tasks = tasks;
        _waiter = new ServiceWaiter(this, tasks, calls);
        _references = new ReferenceResolver(calls);
    }

    /// <summary>Gets a service. <see cref="ObjectOperations{T, TFilters}.ResolveAsync"/> also accepts a name.</summary>
    /// <param name="id">The id of the service.</param>
    /// <param name="insertDefaults">True to replace missing values in the spec with their defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="SwarmException">The service does not exist, or the call failed.</exception>
    public virtual async Task<Service> GetAsync(string id, bool insertDefaults = false, CancellationToken cancellationToken = default)
    {
        var request = new GetServiceRequest { ServiceId = id, InsertDefaults = insertDefaults };
        return (await CallAsync(Control.GetServiceAsync(request, cancellationToken: cancellationToken))).Service;
    }

    /// <summary>Gets a handle for an existing service. Use it to wait for the service, and to change or remove it.</summary>
    /// <param name="reference">An ID or a name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="SwarmException">No service matches, or more than one.</exception>
    public virtual async Task<ServiceHandle> GetHandleAsync(string reference, CancellationToken cancellationToken = default) =>
        new(this, await ResolveAsync(reference, cancellationToken));

    /// <summary>Creates a service.</summary>
    /// <param name="spec">The spec of the service, for example from <see cref="Swarm.Core.ServiceBuilder.Replicated"/>.</param>
    /// <param name="cancellationToken">Cancels the call. The service can still be created.</param>
    /// <returns>A handle for the new service. Use it to wait until the service runs.</returns>
    /// <exception cref="SwarmException">The spec is not valid, the name is already in use, or the call failed.</exception>
    public virtual async Task<ServiceHandle> CreateAsync(ServiceSpec spec, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(spec);

        // A SwarmKit leader would not derive the constraints.
        spec = NodeCapabilities.WithConstraints(spec);
        var request = new CreateServiceRequest { Spec = await _references.ResolveAsync(spec, cancellationToken) };
        return new ServiceHandle(
            this,
            (await CallAsync(Control.CreateServiceAsync(request, cancellationToken: cancellationToken))).Service
        );
    }

    /// <summary>
    /// Changes the spec of a service. If another client changes the service at the same time, the method reads it again and retries, up to
    /// 20 times in total.
    /// </summary>
    /// <param name="id">The id or the name of the service.</param>
    /// <param name="change">
    /// Changes the spec in place. It can be called more than once. To return a new spec or a builder, use <see cref="UpdateAsync"/>.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A handle for the service with its new spec.</returns>
    /// <exception cref="SwarmException">The new spec is not valid, or the call failed.</exception>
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
    /// <remarks>A builder changes a copy of the spec. Without this overload, the compiler would discard that copy.</remarks>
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
    /// Replaces the spec of a service. If another client changes the service at the same time, the method reads it again and retries, up to
    /// 20 times in total.
    /// </summary>
    /// <param name="id">The id or the name of the service.</param>
    /// <param name="change">
    /// Creates the new spec from the stored spec, for example with <see cref="Swarm.Core.ServiceBuilder.From"/>. It can be called more than once.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A handle for the service with its new spec.</returns>
    /// <exception cref="SwarmException">The new spec is not valid, or the call failed.</exception>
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
    /// Changes a service, unless it already has the new spec. Managers store the spec before each update for a rollback. An update without a
    /// change would replace it. Batch jobs and paused updates are always updated: as in Docker, this starts them again.
    /// The exception is a batch job that never restarts.
    /// After an automatic rollback, the same spec is written, too. This removes the status of the failed update.
    /// </summary>
    /// <param name="service">The service as stored.</param>
    /// <param name="change">Changes the spec in place, which a <see cref="ServiceBuilder"/> does not. It can be called more than once.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>False if there was nothing to change.</returns>
    /// <exception cref="SwarmException">The new spec is not valid, or a call failed.</exception>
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
        bool isPaused =
            service.UpdateStatus?.State is UpdateStatus.Types.UpdateState.Paused or UpdateStatus.Types.UpdateState.RollbackPaused;
        bool isRolledBack = service is { PreviousSpec: null, UpdateStatus.State: UpdateStatus.Types.UpdateState.RollbackCompleted };
        if (desired.Equals(service.Spec) && (!service.IsBatchJob() || IsRunOnceJob(service)) && !isPaused && !isRolledBack)
        {
            return false;
        }

        await EditAsync(service.Id, change, cancellationToken);
        return true;
    }

    /// <summary>Restores the spec before the last update.</summary>
    /// <param name="id">The id or the name of the service.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A handle for the service with its previous spec.</returns>
    /// <exception cref="SwarmException">There is no previous spec, or the call failed.</exception>
    public virtual Task<ServiceHandle> RollBackAsync(string id, CancellationToken cancellationToken = default) =>
        ReadModifyWriteAsync(
            () => ResolveAsync(id, cancellationToken),
            GetSettings,
            async service =>
            {
                if (service.PreviousSpec is null)
                {
                    // The error of the managers contains the id instead of the name, and does not say what to do.
                    string name = ObjectNaming.GetName(service);
                    throw new SwarmException(
                        SwarmErrorCode.FailedPrecondition,
                        $"service {name} does not have a previous spec: it never changed, or its last update was already rolled back. "
                            + $"\"swarmctl service history {name}\" lists its revisions"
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

    /// <summary>Restores an earlier spec of a service.</summary>
    /// <param name="id">The id or the name of the service.</param>
    /// <param name="revision">The number of the revision, from <see cref="GetHistoryAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A handle for the service with this spec.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the history does not contain the revision. Other codes: an object that the spec needs was removed, or the call
    /// failed.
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

    /// <summary>Continues an update that has only replaced its canaries. See <see cref="ServiceBuilder.Canary"/>.</summary>
    /// <param name="id">The id or the name of the service.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A handle for the service. Use it to wait for the end of the update.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: the service has no canaries. Other codes: the call failed.</exception>
    public virtual async Task<ServiceHandle> PromoteAsync(string id, CancellationToken cancellationToken = default)
    {
        Service service = await ResolveAsync(id, cancellationToken);
        var request = new PromoteRequest { ServiceId = service.Id, SpecVersion = service.SpecVersion?.Index ?? 0 };
        PromoteResponse response = await CallAsync(
            Calls.Revisions.PromoteAsync(request, cancellationToken: cancellationToken),
            "the leader has no canaries"
        );
        return new ServiceHandle(this, response.Service);
    }

    /// <summary>
    /// Lets the tasks that wait for the node with their local volumes start on any node. They prefer a node that has a volume with the same
    /// name, and otherwise get an empty volume. No data is deleted.
    /// </summary>
    /// <param name="id">The id or the name of the service.</param>
    /// <param name="slot">The only slot to change. Default: all slots that wait.</param>
    /// <param name="copies">For the name of a volume, the id of the node with its copy. The task then stays with this copy.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Where the data was.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: no such task waits, or a copy cannot be used. Other codes: the call failed.</exception>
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
            "the leader keeps no task with its data"
        );
        return response.Locations;
    }

    /// <summary>Finds out whether a spec would separate tasks from their local volumes, or let them wait. Changes nothing.</summary>
    /// <param name="spec">The new spec.</param>
    /// <param name="stored">The current spec. Null for a new service.</param>
    /// <param name="removed">The names of the services that are removed before the change. Default: none.</param>
    /// <param name="planned">The specs that are deployed together with this one. Default: none.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>One text for each risk, without the last full stop.</returns>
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
            risks.AddRange(await FindUnnamedVolumesAsync(stored.Annotations.Name, cancellationToken));
        }

        // The docker command creates the services of a stack one by one, so the writer may not exist yet.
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
            risks.AddRange(DataNotes.FindLeftBehind(spec, removed, all, services));
        }

        return risks;
    }

    /// <summary>Finds out whether the tasks of a service write to volumes without a name, for example to a <c>VOLUME</c> of their image.</summary>
    /// <remarks>Docker's own agent does not report them.</remarks>
    /// <param name="id">The id or the name of the service.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>A warning without the last full stop, or none.</returns>
    /// <exception cref="SwarmException">The service does not exist, or a call failed.</exception>
    public virtual async Task<IReadOnlyList<string>> FindUnnamedVolumesAsync(string id, CancellationToken cancellationToken = default) =>
        [
            .. DataNotes.FindUnnamed(
                await _tasks.ListAsync(new() { ServiceIds = { await FindIdAsync(id, cancellationToken) } }, cancellationToken)
            ),
        ];

    /// <summary>Gets the specs that a service has now and had before.</summary>
    /// <remarks>Managers keep the last 10 specs. They do not contain the credentials for registries.</remarks>
    /// <param name="id">The id or the name of the service.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The revisions.</returns>
    /// <exception cref="SwarmException">The service does not exist, or a call failed.</exception>
    public virtual async Task<ServiceHistory> GetHistoryAsync(string id, CancellationToken cancellationToken = default) =>
        await ReadHistoryAsync(await ResolveAsync(id, cancellationToken), cancellationToken);

    /// <summary>Counts the running tasks of services.</summary>
    /// <param name="ids">The ids of the services.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The counts, in the order of the ids. The counts are zero for a service that does not exist.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public virtual async Task<IReadOnlyList<ListServiceStatusesResponse.Types.ServiceStatus>> GetStatusesAsync(
        IEnumerable<string> ids,
        CancellationToken cancellationToken = default
    )
    {
        var request = new ListServiceStatusesRequest { Services = { ids } };
        return (await CallAsync(Control.ListServiceStatusesAsync(request, cancellationToken: cancellationToken))).Statuses;
    }

    /// <summary>Removes a service. The cluster then stops its tasks. This method does not wait for them.</summary>
    /// <param name="id">The id or the name of the service.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the service is removed.</returns>
    /// <exception cref="SwarmException">The service does not exist, or the call failed.</exception>
    public virtual async Task RemoveAsync(string id, CancellationToken cancellationToken = default)
    {
        var request = new RemoveServiceRequest { ServiceId = await FindIdAsync(id, cancellationToken) };
        await CallAsync(Control.RemoveServiceAsync(request, cancellationToken: cancellationToken));
    }

    /// <summary>Removes a service and waits until all its tasks have ended.</summary>
    /// <param name="id">The id or the name of the service.</param>
    /// <param name="options">Sets the timeout.</param>
    /// <param name="cancellationToken">Cancels the wait. The service stays removed.</param>
    /// <returns>Completes when no task of the service runs.</returns>
    /// <exception cref="SwarmException">
    /// DeadlineExceeded: a task has not ended in time. The message contains its node. Other codes: the service does not exist, or a call
    /// failed.
    /// </exception>
    public virtual async Task RemoveAsync(string id, ServiceWaitOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        string found = await FindIdAsync(id, cancellationToken);
        await RemoveAsync(found, cancellationToken);
        await _waiter.WaitForEndAsync(found, options, cancellationToken);
    }

    /// <summary>Gets the progress of a service.</summary>
    /// <param name="id">The id or the name of the service.</param>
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
    /// Explains a service in words: why its tasks do not run, which nodes cannot run them, and how earlier tasks ended.
    /// </summary>
    /// <param name="id">The id or the name of the service.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The story. <see cref="ServiceStory.Of"/> creates it from objects that your program already has.</returns>
    /// <exception cref="SwarmException">The service does not exist, or a call failed.</exception>
    public virtual async Task<ServiceStory> ExplainAsync(string id, CancellationToken cancellationToken = default)
    {
        Service service = await ResolveAsync(id, cancellationToken);
        IReadOnlyList<ClusterTask> tasks = await _tasks.ListAsync(cancellationToken: cancellationToken);
        IReadOnlyList<Node> nodes = await new NodeOperations(Calls).ListAsync(cancellationToken: cancellationToken);
        IReadOnlyList<Service>? services =
            service.Spec.Annotations.GetStartDependencies().Count > 0 ? await ListAsync(cancellationToken: cancellationToken) : null;
        ServiceStory story = ServiceStory.Of(service, tasks, nodes, Calls.Time.GetUtcNow(), services);
        if (LocalVolumes.GetSources(service.Spec.Task).Count > 0)
        {
            story = story with
            {
                Data = DataNotes.Describe(service.Spec, await ListLocationsAsync(service.Spec, cancellationToken), nodes),
            };
        }

        IEnumerable<string> notes = DataNotes.FindUnnamed(tasks.Where(task => task.ServiceId == service.Id));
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
            return story with { Summary = story.Summary + ScalingNotes.ExplainEnd(service, history.Revisions.Select(static r => r.Spec)) };
        }

        return story;
    }

    /// <summary>Finds the published ports of a service that do not work on some nodes, for example because another program uses them.</summary>
    /// <param name="id">The id or the name of the service.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>One text for each problem: what happened, then what to do, without the last full stop. Empty if all ports work.</returns>
    /// <exception cref="SwarmException">The service does not exist, or a call failed.</exception>
    public virtual async Task<IReadOnlyList<string>> FindPortProblemsAsync(string id, CancellationToken cancellationToken = default)
    {
        Service service = await ResolveAsync(id, cancellationToken);
        return service.Endpoint is { Ports.Count: > 0 }
            ? PortReports.Find(service, await new NodeOperations(Calls).ListAsync(cancellationToken: cancellationToken))
            : [];
    }

    /// <summary>Waits until exactly the tasks of the current spec run.</summary>
    /// <remarks>The wait watches the service, so a fake clock only has to advance for timeouts, retries and configured delays.</remarks>
    /// <param name="id">The id or the name of the service.</param>
    /// <param name="options">Sets the timeout. Default: all default values.</param>
    /// <param name="progress"><c>Report</c> is called for each change. <c>WaitAsync</c> continues when <c>Report</c> returns.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>
    /// The progress at the end of the wait. Its phase is <see cref="ServicePhase.Converged"/>, or <see cref="ServicePhase.Canary"/> if a user
    /// must promote the update. The time until an automatic promotion does not count for the timeout.
    /// </returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the update is paused. DeadlineExceeded: the timeout has passed. The message contains the last reason. Other
    /// codes: the service was removed, or a call failed.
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

    /// <summary>
    /// Watches services. Continues after a lost connection and after a change of the leader, without a missing or repeated change.
    /// </summary>
    /// <param name="service">The id or name of the only service to watch. Default: all services.</param>
    /// <param name="namePrefix">The first characters of the names. Default: all names.</param>
    /// <param name="options">The options. Default: all default values, which first report all existing services.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <returns>The changes. The stream ends only with an error or when the caller stops reading.</returns>
    /// <exception cref="SwarmException">The service does not exist, or no manager was reachable for too long.</exception>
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
                    ScalingRecords.GetName(service.Id),
                    ScheduleRecords.GetName(service.Id),
                    ChangeRecords.GetNamePrefix(service.Id),
                },
            },
        };
        ListResourcesResponse stored = await CallAsync(Control.ListResourcesAsync(request, cancellationToken: cancellationToken));
        return ServiceHistory.Of(service, stored.Resources);
    }

    // SwarmKit managers keep the history, but cannot return to it. An ordinary update has the same result.
    private async Task<ServiceHandle> UpdateToRevisionAsync(Service service, ulong revision, CancellationToken cancellationToken)
    {
        ServiceHistory history = await ReadHistoryAsync(service, cancellationToken);
        ServiceSpec spec = history.Revisions.FirstOrDefault(r => r.Number == revision)?.Spec
            ?? throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the history of service {service.Spec.Annotations.Name} does not contain the spec of revision {revision}"
            );

        // The history contains no credentials for registries.
        if (
            spec.Task?.Container is { } container
            && service.Spec.Task?.Container is { PullOptions: { } credentials } current
            && ImageReference.HaveSameRegistry(container.Image, current.Image)
        )
        {
            spec = spec.WithTask(spec.Task.WithContainer(container.WithPullOptions(credentials)));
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

    // An update with the same spec starts a batch job again.
    private static object GetSettings(Service service) => (service.Spec, service.SpecVersion, service.JobStatus);

    // A name with 25 lower-case letters and digits looks like an id, and is not found here. For such a service, callers must pass the id.
    private async Task<string> FindIdAsync(string reference, CancellationToken cancellationToken) =>
        ObjectNaming.IsId(reference) ? reference : (await ResolveAsync(reference, cancellationToken)).Id;

    // As in Docker, managers start a new run for every update, even one that changes nothing.
    private static bool IsRunOnceJob(Service service) =>
        service.IsBatchJob() && service.Spec.Task?.Restart?.Condition == RestartPolicy.Types.RestartCondition.None;

    private static bool IsUnchanged(ServiceSpec requested, ServiceSpec stored)
    {
        ServiceSpec normalized = requested.Clone();
        SpecForm.Keep(normalized, stored);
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

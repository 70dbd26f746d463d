// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using static Swarm.Client.Internal.ApiCalls;
using Filters = Swarm.Api.ListTasksRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Reads and removes tasks, reports their resource usage, and runs commands in them. Thread-safe.</summary>
public partial class TaskOperations : ObjectOperations<ClusterTask, Filters>
{
    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected TaskOperations()
        : this(TestDoubles.Calls) { }

    internal TaskOperations(ApiCalls calls)
        : base(calls, ObjectKind.Task) { }

    /// <summary>Removes a task.</summary>
    /// <param name="id">The task ID.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the cluster task is removed.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The task does not exist or is in use, or the call failed.</exception>
    public virtual Task RemoveAsync(string id, CancellationToken cancellationToken = default) =>
        CallAsync(Control.RemoveTaskAsync(new RemoveTaskRequest { TaskId = id }, cancellationToken: cancellationToken));

    /// <summary>
    /// Describes a task's slot in plain language: its current task, why that task is not running, and why earlier tasks stopped.
    /// </summary>
    /// <param name="reference">The ID or name of a current or previous task in the slot.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <exception cref="Swarm.Core.SwarmException">No task matches, the reference is ambiguous, or a call failed.</exception>
    public virtual async Task<SlotExplanation> ExplainAsync(string reference, CancellationToken cancellationToken = default)
    {
        ClusterTask task = await ResolveAsync(reference, cancellationToken);
        var operations = new ServiceOperations(Calls, this);
        Service? service = null;
        if (task.ServiceId.Length > 0)
        {
            IReadOnlyList<Service> matches = await operations.ListAsync(new() { IdPrefixes = { task.ServiceId } }, cancellationToken);
            service = matches.Count > 0 ? matches[0] : null;
        }

        IReadOnlyList<ClusterTask> tasks = await ListAsync(cancellationToken: cancellationToken);
        IReadOnlyList<Node> nodes = await new NodeOperations(Calls).ListAsync(cancellationToken: cancellationToken);

        // Other services matter only if the task must start after them.
        IReadOnlyList<Service>? allServices = null;
        if (task.Annotations.GetStartDependencies().Count > 0)
        {
            allServices = await operations.ListAsync(cancellationToken: cancellationToken);
        }

        return ServiceExplanation.OfTask(task, service, tasks, nodes, Calls.Time.GetUtcNow(), allServices);
    }

    /// <summary>Starts a process in a running task on any node. The process shares the task's permissions, files and networks.</summary>
    /// <param name="id">The task ID.</param>
    /// <param name="command">The program and its arguments. No shell is used.</param>
    /// <param name="options">The exec options. Default: no terminal, and the task's user, working directory and environment.</param>
    /// <param name="cancellationToken">Cancels startup. It has no effect once the process is running.</param>
    /// <returns>The running process, which is terminated when you dispose it or the client disconnects.</returns>
    /// <exception cref="SwarmException">
    /// The task is not running, its node does not support exec, the process cannot start, the client is read-only, or the call failed.
    /// </exception>
    public virtual Task<TaskExec> ExecAsync(
        string id,
        IReadOnlyList<string> command,
        ExecOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(id);
        ArgumentNullException.ThrowIfNull(command);
        options ??= new ExecOptions();
        var start = new ExecStart
        {
            TaskId = id,
            Command = { command },
            Env = { options.Environment },
            Dir = options.Directory,
            User = options.User,
            TerminalSize = options.Terminal,
        };
        return TaskExec.StartAsync(Calls, start, cancellationToken);
    }

    /// <summary>
    /// Streams the CPU and memory usage of running tasks. Nodes sample only while a client is reading, so the first report takes a few
    /// seconds.
    /// </summary>
    /// <param name="selection">The service, node or task IDs to report on. Default: all tasks.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <returns>
    /// A report with the latest values for all selected tasks, every 2 seconds by default. The stream continues until an error occurs or
    /// the caller stops reading.
    /// </returns>
    /// <exception cref="SwarmException">The call was rejected or interrupted, for example by a leader change.</exception>
    public virtual IAsyncEnumerable<UsageReport> ReadUsageAsync(
        ReadUsageRequest? selection = null,
        CancellationToken cancellationToken = default
    )
    {
        IAsyncEnumerable<UsageReport> Open() =>
            ReadAllAsync(
                () => Calls.Usage.Read(selection ?? new ReadUsageRequest(), cancellationToken: cancellationToken),
                cancellationToken
            );
        return new CallRetry(Calls.Time).ReadAsync(Open, cancellationToken);
    }

    /// <summary>Watches tasks. The watch resumes after a lost connection or leader change without missing or duplicating changes.</summary>
    /// <param name="service">The ID or name of a service to filter by. Default: all services.</param>
    /// <param name="node">The ID or name of a node to filter by. Tasks appear once they are assigned to it. Default: all nodes.</param>
    /// <param name="options">The watch options. By default, existing tasks are reported first.</param>
    /// <param name="cancellationToken">Cancels the watch.</param>
    /// <returns>A stream of changes that continues until an error occurs or the caller stops reading.</returns>
    /// <exception cref="Swarm.Core.SwarmException">
    /// The service or node does not exist, or the managers were unreachable for too long.
    /// </exception>
    public virtual IAsyncEnumerable<ObjectChange<ClusterTask>> WatchAsync(
        string? service = null,
        string? node = null,
        ObjectWatchOptions? options = null,
        CancellationToken cancellationToken = default
    ) => ObjectWatch.WatchAsync(Calls, cancel => FindAsync(service, node, cancel), options, cancellationToken);

    private async Task<WatchScope<ClusterTask>> FindAsync(string? service, string? node, CancellationToken cancellationToken)
    {
        var filters = new Filters();
        var events = new List<SelectBy>();
        if (service is not null)
        {
            string id = (await new ServiceOperations(Calls, this).ResolveAsync(service, cancellationToken)).Id;
            filters.ServiceIds.Add(id);
            events.Add(new SelectBy { ServiceId = id });
        }

        if (node is not null)
        {
            string id = (await new NodeOperations(Calls).ResolveAsync(node, cancellationToken)).Id;
            filters.NodeIds.Add(id);
            events.Add(new SelectBy { NodeId = id });
        }

        return new WatchScope<ClusterTask>(ObjectKind.Task, events, cancel => ListAsync(filters, cancel));
    }

    private protected override async Task<ClusterTask> SendGetAsync(string id, CancellationToken cancellationToken) =>
        (await CallAsync(Control.GetTaskAsync(new() { TaskId = id }, cancellationToken: cancellationToken))).Task;

    private protected override async Task<IReadOnlyList<ClusterTask>> SendListAsync(Filters filters, CancellationToken cancellationToken) =>
        (await CallAsync(Control.ListTasksAsync(new() { Filters = filters }, cancellationToken: cancellationToken))).Tasks;

    private protected override (RepeatedField<string> Names, RepeatedField<string> IdPrefixes) GetLists(Filters filters) =>
        (filters.Names, filters.IdPrefixes);
}

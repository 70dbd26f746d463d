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

/// <summary>Reads and removes tasks, measures them, and starts programs in them. Thread-safe.</summary>
public partial class TaskOperations : ObjectOperations<ClusterTask, Filters>
{
    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected TaskOperations()
        : this(TestDoubles.Calls) { }

    internal TaskOperations(ApiCalls calls)
        : base(calls, ObjectKind.Task) { }

    /// <summary>Removes a task.</summary>
    /// <param name="id">The id of the task.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the task is removed.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The task does not exist or is in use, or the call failed.</exception>
    public virtual Task RemoveAsync(string id, CancellationToken cancellationToken = default) =>
        CallAsync(Control.RemoveTaskAsync(new RemoveTaskRequest { TaskId = id }, cancellationToken: cancellationToken));

    /// <summary>
    /// Explains the slot of a task in words: its current task, the reason why this task does not run, and how earlier tasks ended.
    /// </summary>
    /// <param name="reference">
    /// An ID or a name. The task can be an earlier task of its slot.
    /// </param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <exception cref="Swarm.Core.SwarmException">No task matches, or more than one, or a call failed.</exception>
    public virtual async Task<SlotStory> ExplainAsync(string reference, CancellationToken cancellationToken = default)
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

        return ServiceStory.OfTask(task, service, tasks, nodes, Calls.Time.GetUtcNow(), allServices);
    }

    /// <summary>
    /// Starts a program in a running task, on any node. It has the permissions, files and networks of the task.
    /// </summary>
    /// <param name="id">The id of the task.</param>
    /// <param name="command">The program and its arguments. No shell is used.</param>
    /// <param name="options">The options. Default: no terminal, and the user, directory and variables of the task.</param>
    /// <param name="cancellationToken">Cancels the start. It does not end the program later.</param>
    /// <returns>The running program. Dispose it to end the program. If this client disappears, the program ends, too.</returns>
    /// <exception cref="SwarmException">
    /// The task does not run, its node does not support this, the program cannot start, the client may only read, or the call failed.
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
    /// Measures how much CPU time and memory running tasks use. The nodes measure only while somebody reads, so the first report
    /// needs a few seconds.
    /// </summary>
    /// <param name="selection">The ids of services, nodes or tasks. Default: all tasks.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <returns>
    /// A report every 2 s by default. Each report contains the latest values of all selected tasks. The stream ends only with an error or
    /// when the caller stops reading.
    /// </returns>
    /// <exception cref="SwarmException">The call was rejected or interrupted, for example by a change of the leader.</exception>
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

    /// <summary>
    /// Watches tasks. Continues after a lost connection and after a change of the leader, without a missing or repeated change.
    /// </summary>
    /// <param name="service">The id or name of a service. Default: the tasks of all services.</param>
    /// <param name="node">The id or name of a node. A task appears when it is assigned to this node. Default: all nodes.</param>
    /// <param name="options">The options. Default: all default values, which first report all existing tasks.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <returns>The changes. The stream ends only with an error or when the caller stops reading.</returns>
    /// <exception cref="Swarm.Core.SwarmException">
    /// The service or node does not exist, or no manager was reachable for too long.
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

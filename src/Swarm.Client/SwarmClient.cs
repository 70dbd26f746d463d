// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Client.Internal;
using Swarm.Rpc;

namespace Swarm.Client;

/// <summary>
/// A client for the control API of a cluster. Errors are thrown as <see cref="Swarm.Core.SwarmException"/> with a message of one line.
/// Thread-safe.
/// </summary>
/// <remarks>
/// Most methods require ids. To find an object by name, use the <c>ResolveAsync</c> methods.
/// If an election interrupts an operation, the client retries it for about 30 seconds. The cluster applies each change once.
/// </remarks>
public partial class SwarmClient : IAsyncDisposable
{
    /// <summary>The default timeout for one response of a manager: 1 minute.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static readonly TimeSpan DefaultCallTimeout = TimeSpan.FromMinutes(1);

    private readonly IRpcConnection? _connection;
    private readonly TimeProvider? _time;
    private readonly bool _acceptsIdPrefixes;

    /// <summary>
    /// Creates a client that uses a call invoker, for example of the in-memory transport. The caller disposes the invoker's connection.
    /// </summary>
    /// <param name="invoker">Sends the calls.</param>
    /// <param name="time">The clock for waiting. Default: the system clock.</param>
    /// <param name="callTimeout">
    /// The timeout for one response. After it, the call fails with <c>DeadlineExceeded</c>. Must be greater than 0. Default: no limit.
    /// Streams (logs, backups) have no limit.
    /// </param>
    public SwarmClient(CallInvoker invoker, TimeProvider? time = null, TimeSpan? callTimeout = null)
        : this(invoker, connection: null, time, callTimeout) { }

    private SwarmClient(CallInvoker invoker, IRpcConnection? connection, TimeProvider? time, TimeSpan? callTimeout)
        : this(acceptsIdPrefixes: false, AddRetries(invoker, time, callTimeout, waitsForRestart: connection is not null), time) =>
        _connection = connection;

    private SwarmClient(bool acceptsIdPrefixes, CallInvoker invoker, TimeProvider? time)
    {
        _acceptsIdPrefixes = acceptsIdPrefixes;
        Invoker = invoker;
        _time = time;
        var calls = new ApiCalls(invoker, time) { AcceptsIdPrefixes = acceptsIdPrefixes };
        var nodes = new NodeOperations(calls);
        Nodes = nodes;
        var tasks = new TaskOperations(calls);
        var services = new ServiceOperations(calls, tasks);
        Tasks = tasks;
        Services = services;
        Secrets = new SecretOperations(calls);
        Configs = new ConfigOperations(calls);
        Clusters = new ClusterOperations(calls);
        Networks = new NetworkOperations(calls);
        Volumes = new VolumeOperations(calls);
        Resources = new ResourceOperations(calls);
        Logs = new LogOperations(calls);
        Backups = new BackupOperations(calls);
        Clients = new ClientOperations(calls);
        Rebalancing = new RebalanceOperations(calls, services);
        Drains = new DrainOperations(nodes, services, tasks, calls);
        Events = new EventOperations(calls, this);
        Images = new ImageOperations(calls);
        Sandboxes = new SandboxOperations(calls, this);
    }

    /// <summary>Creates a client for the manager on this machine. The first call opens the connection.</summary>
    /// <param name="controlSocketPath">The path of the manager's control socket.</param>
    /// <param name="time">The clock for waiting. Default: the system clock.</param>
    /// <param name="callTimeout">The timeout for one response. Default: <see cref="DefaultCallTimeout"/>.</param>
    public SwarmClient(string controlSocketPath, TimeProvider? time = null, TimeSpan? callTimeout = null)
        : this(ConnectSocket(controlSocketPath), time, callTimeout ?? DefaultCallTimeout) { }

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected SwarmClient()
        : this(acceptsIdPrefixes: false, TestDoubles.Invoker, time: null) { }

    private SwarmClient(IRpcConnection connection, TimeProvider? time, TimeSpan callTimeout)
        : this(connection.Invoker, connection, time, callTimeout) { }

    /// <summary>
    /// Gets the object that sends the calls. Use it with the generated clients of <c>Swarm.Api</c> for calls that have no method here. Its
    /// errors are <see cref="RpcException"/>.
    /// </summary>
    public virtual CallInvoker Invoker { get; }

    /// <summary>Gets the clock that this client uses for retries and polling.</summary>
    public virtual TimeProvider Time => _time ?? TimeProvider.System;

    /// <summary>Gets the operations for nodes.</summary>
    public virtual NodeOperations Nodes { get; }

    /// <summary>Gets the operations for services.</summary>
    public virtual ServiceOperations Services { get; }

    /// <summary>Gets the operations for tasks.</summary>
    public virtual TaskOperations Tasks { get; }

    /// <summary>Gets the operations for secrets.</summary>
    public virtual SecretOperations Secrets { get; }

    /// <summary>Gets the operations for configs.</summary>
    public virtual ConfigOperations Configs { get; }

    /// <summary>Gets the operations for the cluster object.</summary>
    public virtual ClusterOperations Clusters { get; }

    /// <summary>Gets the operations for networks.</summary>
    public virtual NetworkOperations Networks { get; }

    /// <summary>Gets the operations for cluster volumes.</summary>
    public virtual VolumeOperations Volumes { get; }

    /// <summary>Gets the operations for custom resources.</summary>
    public virtual ResourceOperations Resources { get; }

    /// <summary>Gets the operations for the output of tasks.</summary>
    public virtual LogOperations Logs { get; }

    /// <summary>Gets the operations for backups of the desired state.</summary>
    public virtual BackupOperations Backups { get; }

    /// <summary>Gets the operations for programs that use this cluster from other machines.</summary>
    public virtual ClientOperations Clients { get; }

    /// <summary>Gets the operations that move running tasks to other nodes.</summary>
    public virtual RebalanceOperations Rebalancing { get; }

    /// <summary>Gets the operations that move all tasks away from nodes.</summary>
    public virtual DrainOperations Drains { get; }

    /// <summary>Gets the operations for the events of the cluster.</summary>
    public virtual EventOperations Events { get; }

    /// <summary>Gets the operations for the container images of the nodes.</summary>
    public virtual ImageOperations Images { get; }

    /// <summary>Gets the operations for sandboxes and warm pools.</summary>
    public virtual SandboxOperations Sandboxes { get; }

    /// <summary>Runs an idempotent operation, and retries it for about 30 seconds if an election or a lost manager interrupts it.</summary>
    /// <remarks>Use it to read a stream through <see cref="Invoker"/>. The client's own methods already retry.</remarks>
    /// <param name="operation">Makes one attempt. It must report call errors as <see cref="Swarm.Core.SwarmException"/>.</param>
    /// <param name="cancellationToken">Cancels the attempts and the delays between them.</param>
    public virtual Task<T> RetryAsync<T>(Func<CancellationToken, Task<T>> operation, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(operation);
        return new CallRetry(_time ?? TimeProvider.System).RunAsync(() => operation(cancellationToken), cancellationToken);
    }

    /// <summary>
    /// Creates a client whose reads also work while the managers have no leader, for example after the loss of their majority. Then nobody
    /// knows the current state, so a manager responds with the last state that it has received. Changes still need a leader. Use this
    /// client to show the state to people. Decisions of programs usually need the current state.
    /// </summary>
    /// <param name="onEarlierState">
    /// Called for each response with an earlier state, before the caller receives it. The parameter is the time since which there is no
    /// leader. Default: no action.
    /// </param>
    /// <returns>A client with the same connection. Dispose only this object, not the new client.</returns>
    /// <remarks>If the client knows several managers, it prefers a manager that has a leader.</remarks>
    public virtual SwarmClient AcceptEarlierState(Action<DateTimeOffset>? onEarlierState = null) =>
        new(
            _acceptsIdPrefixes,
            AddRetries(Invoker.Intercept(new EarlierStateInterceptor(onEarlierState)), _time, callTimeout: null, waitsForRestart: false),
            _time
        );

    /// <summary>
    /// Creates a client that also accepts the first 4 or more characters of an ID wherever it accepts a name. Use it only for operator
    /// input: a name that does not exist can then match an unrelated object.
    /// </summary>
    /// <returns>A client with the same connection. Dispose only this object, not the new client.</returns>
    public virtual SwarmClient AcceptIdPrefixes() => new(acceptsIdPrefixes: true, Invoker, _time);

    /// <summary>
    /// Returns options that make <see cref="Invoker"/> retry a feature's unary write after a lost connection or leader change. The method
    /// must be idempotent, or detect duplicates: every attempt carries the same <c>swarm-idempotency-key</c> header.
    /// </summary>
    [Experimental("SWARM001")]
    public static CallOptions AllowRetries(CallOptions options) => RetryInterceptor.AllowRetries(options);

    /// <summary>Closes the connection if this client created it.</summary>
    /// <returns>Completes when the connection is closed.</returns>
    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return _connection?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    private static CallInvoker AddRetries(CallInvoker invoker, TimeProvider? time, TimeSpan? callTimeout, bool waitsForRestart)
    {
        ArgumentNullException.ThrowIfNull(invoker);
        invoker = invoker.Intercept(new RetryInterceptor(time ?? TimeProvider.System, waitsForRestart));
        if (callTimeout is { } limit)
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(limit, TimeSpan.Zero, nameof(callTimeout));
            invoker = invoker.Intercept(new CallTimeoutInterceptor(limit, time ?? TimeProvider.System));
        }

        return invoker;
    }
}

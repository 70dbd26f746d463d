// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Client.Internal;
using Swarm.Rpc;

namespace Swarm.Client;

/// <summary>
/// A client for the cluster control API. Errors are thrown as <see cref="Swarm.Core.SwarmException"/> with a single-line message.
/// Thread-safe.
/// </summary>
/// <remarks>
/// Most methods take IDs. To find an object by name, use the <c>ResolveAsync</c> methods. Operations interrupted by a leader election are
/// retried for about 30 seconds, and the cluster applies each change only once.
/// </remarks>
public partial class SwarmClient : IAsyncDisposable
{
    private static readonly TimeSpan DefaultCallTimeout = TimeSpan.FromMinutes(1);

    private readonly IRpcConnection? _connection;
    private readonly TimeProvider? _time;
    private readonly bool _acceptsIdPrefixes;
    private readonly Retries _retries;

    /// <summary>
    /// Creates a client over an existing call invoker, such as the in-memory transport's. The caller must dispose the underlying
    /// connection.
    /// </summary>
    /// <param name="invoker">The gRPC call invoker.</param>
    /// <param name="time">The clock for delays and timeouts. Default: the system clock.</param>
    /// <param name="callTimeout">
    /// How long to wait for a response before failing with <c>DeadlineExceeded</c>. Must be positive, or
    /// <see cref="Timeout.InfiniteTimeSpan"/> for no limit. Does not apply to streams such as logs and backups. Default: 1 minute.
    /// </param>
    public SwarmClient(CallInvoker invoker, TimeProvider? time = null, TimeSpan? callTimeout = null)
        : this(invoker, connection: null, time, callTimeout ?? DefaultCallTimeout) { }

    private SwarmClient(CallInvoker invoker, IRpcConnection? connection, TimeProvider? time, TimeSpan? callTimeout)
        : this(acceptsIdPrefixes: false, AddRetries(invoker, time, callTimeout, waitsForRestart: connection is not null), time) =>
        _connection = connection;

    private SwarmClient(bool acceptsIdPrefixes, Retries retries, TimeProvider? time)
    {
        _acceptsIdPrefixes = acceptsIdPrefixes;
        _retries = retries;
        Invoker = retries.Invoker;
        _time = time;
        var calls = new ApiCalls(retries.Invoker, time) { AcceptsIdPrefixes = acceptsIdPrefixes, Overload = retries.Overload };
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
        Drains = new DrainOperations(calls, this);
        Events = new EventOperations(calls, this);
        Images = new ImageOperations(calls);
        Sandboxes = new SandboxOperations(calls, this);
        Snapshots = new SnapshotOperations(calls);
    }

    /// <summary>Creates a client for the local manager. The client connects on first use.</summary>
    /// <param name="controlSocketPath">The path of the manager's control socket.</param>
    /// <param name="time">The clock for delays and timeouts. Default: the system clock.</param>
    /// <param name="callTimeout">The per-call timeout. Default: 1 minute.</param>
    public SwarmClient(string controlSocketPath, TimeProvider? time = null, TimeSpan? callTimeout = null)
        : this(ConnectSocket(controlSocketPath), time, callTimeout ?? DefaultCallTimeout) { }

    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected SwarmClient()
        : this(acceptsIdPrefixes: false, new Retries(TestDoubles.Invoker, Overload: null), time: null) { }

    private SwarmClient(IRpcConnection connection, TimeProvider? time, TimeSpan callTimeout)
        : this(connection.Invoker, connection, time, callTimeout) { }

    /// <summary>
    /// Gets the gRPC call invoker. Use it with the generated <c>Swarm.Api</c> clients for calls that this class does not wrap. Those calls
    /// throw <see cref="RpcException"/> on failure.
    /// </summary>
    public virtual CallInvoker Invoker { get; }

    /// <summary>Gets the connector that reaches any node with this client's identity, or null if it has only its connection.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual IRpcConnector? NodeConnector { get; init; }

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

    /// <summary>Gets the operations for task logs.</summary>
    public virtual LogOperations Logs { get; }

    /// <summary>Gets the operations for backups of the desired state.</summary>
    public virtual BackupOperations Backups { get; }

    /// <summary>Gets the operations for managing remote clients.</summary>
    public virtual ClientOperations Clients { get; }

    /// <summary>Gets the operations that move running tasks to other nodes.</summary>
    public virtual RebalanceOperations Rebalancing { get; }

    /// <summary>Gets the operations for draining nodes.</summary>
    public virtual DrainOperations Drains { get; }

    /// <summary>Gets the operations for cluster events.</summary>
    public virtual EventOperations Events { get; }

    /// <summary>Gets the operations for container images on nodes.</summary>
    public virtual ImageOperations Images { get; }

    /// <summary>Gets the operations for sandboxes and warm pools.</summary>
    public virtual SandboxOperations Sandboxes { get; }

    /// <summary>Gets the operations for the snapshots of workspaces and volumes.</summary>
    public virtual SnapshotOperations Snapshots { get; }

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
    /// Creates a client that accepts stale reads while the cluster has no leader, for example after losing quorum. A manager then responds
    /// with its last known state. Writes still require a leader. Use this client for display, because automated decisions usually need
    /// current state.
    /// </summary>
    /// <param name="onStaleRead">
    /// An optional callback, invoked before each stale response is returned, that receives the time the leader was lost.
    /// </param>
    /// <returns>A client that shares this client's connection. Dispose only the original client.</returns>
    /// <remarks>A client with several managers prefers one that is in contact with a leader.</remarks>
    public virtual SwarmClient AllowStaleReads(Action<DateTimeOffset>? onStaleRead = null) =>
        new(
            _acceptsIdPrefixes,
            AddRetries(Invoker.Intercept(new StaleReadInterceptor(onStaleRead)), _time, callTimeout: null, waitsForRestart: false),
            _time
        );

    /// <summary>
    /// Creates a client that also accepts the first 4 or more characters of an ID wherever it accepts a name. Use it only for operator
    /// input: a name that does not exist can then match an unrelated object.
    /// </summary>
    /// <returns>A client that shares this client's connection. Dispose only the original client.</returns>
    public virtual SwarmClient AcceptIdPrefixes() => new(acceptsIdPrefixes: true, _retries with { Invoker = Invoker }, _time);

    /// <summary>
    /// Returns options that make <see cref="Invoker"/> retry a feature's unary write after a lost connection or leader change. The method
    /// must be idempotent, or detect duplicates: every attempt carries the same <c>swarm-idempotency-key</c> header.
    /// </summary>
    public static CallOptions AllowRetries(CallOptions options) => RetryInterceptor.AllowRetries(options);

    /// <summary>
    /// Returns options that make <see cref="Invoker"/> treat a feature's call as a read, which it retries on any manager. A server
    /// stream is retried only until its first message. The method must change nothing.
    /// </summary>
    public static CallOptions MarkAsRead(CallOptions options) => RetryInterceptor.MarkAsRead(options);

    /// <summary>Closes the connection if this client created it.</summary>
    /// <returns>A task that completes when the connection is closed.</returns>
    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return _connection?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    private static Retries AddRetries(CallInvoker invoker, TimeProvider? time, TimeSpan? callTimeout, bool waitsForRestart)
    {
        ArgumentNullException.ThrowIfNull(invoker);
        invoker = invoker.Intercept(new RetryInterceptor(time ?? TimeProvider.System, waitsForRestart));
        var overload = new OverloadInterceptor(time ?? TimeProvider.System);
        invoker = invoker.Intercept(overload);
        if (callTimeout is { } limit && limit != Timeout.InfiniteTimeSpan)
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(limit, TimeSpan.Zero, nameof(callTimeout));
            invoker = invoker.Intercept(new CallTimeoutInterceptor(limit, time ?? TimeProvider.System));
        }

        return new Retries(invoker, overload);
    }

    private sealed record Retries(CallInvoker Invoker, OverloadInterceptor? Overload);
}

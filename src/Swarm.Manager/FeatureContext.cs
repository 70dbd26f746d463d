// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Gives a <see cref="ManagerFeature"/> access to its manager. Valid until that manager stops. Thread-safe.</summary>
public sealed class FeatureContext
{
    /// <summary>The <see cref="SwarmException.Reason"/> when the cluster can no longer tell whether a retried call was applied.</summary>
    public const string SessionExpiredReason = RetryProtocol.SessionExpiredReason;

    private const int MaxProblemLength = 500;

    private readonly BuiltInContext _manager;
    private readonly ManagerFeature _feature;
    private readonly string _title;

    // Used only in the store's mailbox.
    private readonly IsolatedController?[] _controllers;
    private volatile Failure? _lastFailure;
    private volatile bool _isConfigured;

    internal FeatureContext(BuiltInContext manager, ManagerFeature feature)
    {
        _manager = manager;
        _feature = feature;
        _title = $"feature '{feature.Name}'";
        _controllers = new IsolatedController?[feature.Declared.Controllers.Count];
    }

    /// <summary>Gets the latest committed state on this manager. Unlike <see cref="ReadAsync"/>, it can be stale.</summary>
    public StoreView Committed => Writer.Committed;

    /// <summary>Gets whether a backup has been restored into this cluster, as of <see cref="Committed"/>.</summary>
    public bool IsRestored => Committed.IsRestored();

    /// <summary>Gets the cluster's managers and their status.</summary>
    public ManagerStatusList Managers => _manager.Statuses;

    /// <summary>Gets the factory for mailboxes, which also run in simulations. An unhandled exception in one stops the node.</summary>
    public IMailboxFactory Mailboxes => _manager.Mailboxes;

    /// <summary>Gets the manager's logger factory.</summary>
    public ILoggerFactory Loggers => _manager.Loggers;

    /// <summary>Gets the clock that transactions and controllers see.</summary>
    public TimeProvider Time => Writer.Clock;

    /// <summary>Gets the current leadership term, or 0 if this manager is not the leader.</summary>
    public ulong LeadingTerm => Writer.LeadingTerm;

    internal StoreWriter Writer => _manager.Writer;

    /// <summary>Gets the health line for a recent handler failure. It expires, because the method may never be called again.</summary>
    internal string? RecentFailure =>
        _lastFailure is { } failure && _manager.Time.GetElapsedTime(failure.Timestamp) < ExtensionFaults.MaxRetryDelay
            ? failure.Problem
            : null;

    /// <summary>Serves a gRPC service. Declare its methods with <see cref="FeatureBuilder.AddMethod"/>.</summary>
    /// <param name="service">The service, whose handlers must not block.</param>
    /// <param name="forwardToLeader">True to run calls on the leader; false to run them on the manager that receives them.</param>
    /// <exception cref="ArgumentException">The service belongs to Swarm or another feature.</exception>
    /// <exception cref="InvalidOperationException"><see cref="FeatureBuilder.OnStarting"/> has already returned.</exception>
    public void AddService(ServerServiceDefinition service, bool forwardToLeader = true)
    {
        ArgumentNullException.ThrowIfNull(service);
        RequireConfiguring();
        var binder = new FeatureBinder(_feature, _manager.Roles, ReportFailure);
        service.BindService(binder);
        foreach (string method in binder.Undeclared)
        {
            ManagerLog.MethodHasNoRoles(_manager.CreateLogger<SwarmManager>(), _feature.Name, method);
        }

        (forwardToLeader ? _manager.LeaderServices : _manager.PerManagerServices).Add(binder.Build());
    }

    /// <summary>Adds background work that starts and stops with the manager, whether or not it is the leader.</summary>
    /// <param name="start">Starts the work and returns immediately. If it throws, the manager fails to start.</param>
    /// <param name="stop">Stops the work. Called even if it never started. An exception is logged.</param>
    /// <exception cref="InvalidOperationException"><see cref="FeatureBuilder.OnStarting"/> has already returned.</exception>
    public void AddBackgroundWork(Action start, Func<ValueTask> stop)
    {
        ArgumentNullException.ThrowIfNull(start);
        ArgumentNullException.ThrowIfNull(stop);
        RequireConfiguring();
        _manager.Parts.Add(start, StopAsync);

        async ValueTask StopAsync()
        {
            try
            {
                await stop();
            }
            catch (Exception e)
            {
                ReportFailure("shutdown", e);
            }
        }
    }

    /// <summary>Checks whether this cluster has stopped in favor of a second cluster that formed among the same peers.</summary>
    /// <returns>The error with which to refuse exclusive work, or null if the cluster is active.</returns>
    public SwarmException? GetClusterStoppedError() =>
        Committed.FindOtherCluster() is { Wins: true } other
            ? new SwarmException(SwarmErrorCode.Unavailable, other.Problem) { Reason = OtherCluster.StoppedReason }
            : null;

    /// <inheritdoc cref="SwarmManager.ReadAsync"/>
    public Task<StoreView> ReadAsync(CancellationToken cancellationToken = default) => _manager.Group.ReadAsync(cancellationToken);

    /// <summary>Runs a transaction on the leader, and waits until it is committed.</summary>
    /// <param name="name">A short name for logs and traces.</param>
    /// <param name="update">
    /// May run twice, and must not block. Writes outside the feature's own kinds follow the control API's rules.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. The change may still be committed.</param>
    /// <exception cref="SwarmException">
    /// A write was rejected, this manager is not the leader, or leadership was lost with the outcome unknown. If a handler lets
    /// <see cref="SwarmErrorCode.NotLeader"/> escape, the whole call is retried on the new leader.
    /// </exception>
    public Task SubmitAsync(string name, Action<IStoreTransaction> update, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(update);
        return Writer.SubmitAsync(name, Run, cancellationToken);

        void Run(IStoreTransaction tx)
        {
            try
            {
                update(CopyingTransaction.Isolate(tx, _manager.Admission, _feature));
            }
            catch (RpcException rejection)
            {
                // The store would log any other exception type as a bug.
                throw RpcErrors.ToSwarmException(rejection);
            }
        }
    }

    /// <summary>Makes a handler's write idempotent, even across failovers. Use it at most once per call.</summary>
    /// <param name="tx">The transaction from <see cref="SubmitAsync"/>.</param>
    /// <param name="call">The call. Unless it has an idempotency key (<c>SwarmClient.AllowRetries</c>), the write always runs.</param>
    /// <param name="write">
    /// Makes the change, and returns the result to store for retries, or null to store nothing. Keep the result small and free of secrets,
    /// because read-only clients can see it.
    /// </param>
    /// <returns>The stored result of an earlier attempt if there is one; otherwise, the result of <paramref name="write"/>.</returns>
    /// <exception cref="ArgumentException">The transaction belongs to something other than this feature.</exception>
    /// <exception cref="SwarmException">
    /// A later call from the same client overtook this one, or the result may have been evicted (<see cref="SessionExpiredReason"/>).
    /// </exception>
    public T? WriteOnce<T>(IStoreTransaction tx, ServerCallContext call, Func<T?> write)
        where T : class, IMessage, new()
    {
        ArgumentNullException.ThrowIfNull(tx);
        ArgumentNullException.ThrowIfNull(call);
        ArgumentNullException.ThrowIfNull(write);
        IStoreTransaction store = Unwrap(tx);
        if (Receipts.Find<T>(store, call) is { } earlier)
        {
            return earlier;
        }

        T? result = write();
        if (result is not null)
        {
            Receipts.Add(store, call, result);
        }

        return result;
    }

    /// <summary>Reads one of the feature's controllers between turns. It can reflect changes that are not committed yet.</summary>
    /// <param name="read">Copies the data it needs. All writes wait for it, so keep it short.</param>
    /// <exception cref="SwarmException">This manager is not the leader, or the controller is not running.</exception>
    public Task<T> InspectAsync<TController, T>(Func<TController, IStoreReader, T> read)
        where TController : class, IController
    {
        ArgumentNullException.ThrowIfNull(read);
        return Writer.InspectAsync<IController, T>(
            (any, head) => any is null ? throw LeaderErrors.NotLeader() : read(GetRunning<TController>(), CopyingReader.For(head, _feature))
        );
    }

    /// <summary>Gets one of the feature's controllers, so that a transaction can use its indexes instead of scanning the store.</summary>
    /// <remarks>The controller has seen every earlier transaction. Use it only inside this one, and only to read its data.</remarks>
    /// <param name="tx">The transaction from <see cref="SubmitAsync"/>.</param>
    /// <exception cref="ArgumentException">The transaction belongs to something other than this feature.</exception>
    /// <exception cref="SwarmException">The controller is not running.</exception>
    public TController GetController<TController>(IStoreTransaction tx)
        where TController : class, IController
    {
        ArgumentNullException.ThrowIfNull(tx);
        _ = Unwrap(tx);
        return GetRunning<TController>();
    }

    /// <summary>Waits for a quorum to confirm that this manager is still the leader, without writing to disk.</summary>
    /// <param name="term">An earlier value of <see cref="LeadingTerm"/>.</param>
    /// <param name="maxDelay">How long the check may wait to share a round trip. Zero starts it immediately.</param>
    /// <exception cref="SwarmException">Leadership could not be confirmed.</exception>
    public Task ConfirmLeadershipAsync(ulong term, TimeSpan maxDelay) => _manager.Group.ConfirmLeadershipAsync(term, maxDelay);

    /// <summary>Reports this manager as degraded, with a message of up to 500 characters. Null clears the problem.</summary>
    public void SetProblem(string? problem)
    {
        if (problem is null)
        {
            _manager.Faults.Clear(_title);
        }
        else
        {
            _manager.Faults.Set(_title, Describe(problem));
        }
    }

    internal void Configure()
    {
        _feature.Declared.OnStarting?.Invoke(this);
        _isConfigured = true;
    }

    internal IController CreateController(int index) =>
        _controllers[index] = new IsolatedController(
            () => _feature.Declared.Controllers[index].Create(this),
            index + 1,
            _manager.Admission,
            _manager.Faults,
            _feature,
            _feature.Declared.Controllers[index].MaxBusyTurns
        );

    /// <summary>Collects the nodes running work suspected of causing crashes, and lists any controllers that could not report.</summary>
    internal void ReportSuspects(IControllerContext context, SuspectNodes nodes, List<string> incomplete)
    {
        foreach (IsolatedController? controller in _controllers)
        {
            if (controller is not null && !controller.TryReportSuspects(context, nodes))
            {
                incomplete.Add($"controller '{controller.Name}' of {_title}");
            }
        }
    }

    private string Describe(string problem) => $"{_title}: {UntrustedText.Sanitize(UntrustedText.Truncate(problem, MaxProblemLength))}";

    internal void ReportFailure(string operation, Exception error)
    {
        _lastFailure = new Failure(Describe($"{operation} failed with {error.GetType().Name}"), _manager.Time.GetTimestamp());
        ManagerLog.FeatureFailed(_manager.CreateLogger<SwarmManager>(), _feature.Name, operation, error);
    }

    internal IStoreTransaction Unwrap(IStoreTransaction tx) =>
        (CopyingTransaction.Unwrap(tx) as AdmittedTransaction)?.UnwrapFor(_feature)
        ?? throw new ArgumentException("Pass the transaction that SubmitAsync provides.", nameof(tx));

    private TController GetRunning<TController>()
        where TController : class, IController =>
        _controllers.Select(static c => c?.Running).OfType<TController>().FirstOrDefault()
        ?? throw new SwarmException(
            SwarmErrorCode.Unavailable,
            $"{typeof(TController).Name} of {_title} is not running. Check the leader's health and log"
        );

    private void RequireConfiguring()
    {
        if (_isConfigured)
        {
            throw new InvalidOperationException("Add services and background work only from FeatureBuilder.OnStarting.");
        }
    }

    private sealed record Failure(string Problem, long Timestamp);
}

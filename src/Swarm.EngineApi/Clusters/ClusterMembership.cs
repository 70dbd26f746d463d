// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.Hosting;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.EngineApi.Clusters;

/// <summary>
/// Creates, joins, leaves and unlocks clusters, reporting Docker-compatible errors. Operations run one at a time. A client disconnect
/// cancels a queued operation, but not one that has started. Thread-safe.
/// </summary>
/// <param name="access">Provides the local node.</param>
/// <param name="options">The API options.</param>
/// <param name="logger">Logs errors that can't be returned to a client.</param>
internal sealed class ClusterMembership(ClusterAccess access, IOptions<DockerEngineApiOptions> options, ILogger<ClusterMembership> logger)
    : IDisposable
{
    public const string AlreadyInSwarm =
        "This node is already part of a swarm. Use \"docker swarm leave\" to leave this swarm and join another one.";

    public const string NotInSwarm = "This node is not part of a swarm";

    private const int MaxNamed = 10;

    public const string JoinTimedOut =
        "Timeout was reached before node joined. The attempt to join the swarm will continue in the "
        + "background. Use the \"docker info\" command to see the current swarm status of your node.";

    public const string LeaveLocked = "Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore this message.";

    // Demotion can never complete without quorum.
    private static readonly TimeSpan DemotionTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan DemotionPollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LastCopiesTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(20);

    private readonly SwarmNode _node = access.Node;
    private readonly SemaphoreSlim _gate = new(1);
    private CancellationTokenSource _joinCancellation = new();
    private Task _joining = Task.CompletedTask;

    private bool IsInCluster => _node.Status.State != SwarmNodeState.NoCluster || !_joining.IsCompleted;

    /// <summary>Creates a cluster, or forces a new single-manager cluster to recover from quorum loss.</summary>
    /// <param name="request">The settings.</param>
    /// <param name="waiting">Cancels the wait for earlier requests.</param>
    /// <returns>The node ID.</returns>
    /// <exception cref="EngineApiException">The request was rejected.</exception>
    public async Task<string> CreateAsync(DockerInitRequest request, CancellationToken waiting)
    {
        using IDisposable turn = await EnterAsync(waiting);
        if (IsInCluster && !request.ForceNewCluster)
        {
            throw EngineApiException.Unavailable(AlreadyInSwarm);
        }

        // Clients may request autolock in either field.
        DockerSwarmSpec spec = request.Spec ?? new DockerSwarmSpec();
        request.AutoLockManagers |= spec.EncryptionConfig?.AutoLockManagers ?? false;
        spec.EncryptionConfig = new DockerEncryptionConfig { AutoLockManagers = request.AutoLockManagers };
        ClusterSpec complete = ClusterBootstrap.DefaultSpec;
        ClusterMapping.Apply(spec, complete);
        SpecValidator.Validate(complete);
        Action<ClusterEntryOptions> configure = ClusterSettings.Read(request, options.Value.ManagerListenAddress);
        if (IsInCluster)
        {
            await ForceNewClusterAsync(configure);
            await WaitUntilReadyAsync(CancellationToken.None);
            return _node.NodeId;
        }

        await CallNodeAsync(() => _node.CreateClusterAsync(configure));
        try
        {
            await ChangeSpecAsync(spec);
        }
        catch
        {
            // Roll back so that the user can correct the request and retry.
            await CallNodeAsync(() => _node.LeaveAsync(force: true));
            throw;
        }

        await WaitUntilReadyAsync(CancellationToken.None);
        return _node.NodeId;
    }

    /// <summary>Joins a cluster.</summary>
    /// <param name="request">The manager addresses and join token.</param>
    /// <param name="waiting">Cancels the wait for earlier requests.</param>
    /// <exception cref="EngineApiException">
    /// The request was rejected, or the join was still in progress when the timeout elapsed.
    /// </exception>
    public async Task JoinAsync(DockerJoinRequest request, CancellationToken waiting)
    {
        using IDisposable turn = await EnterAsync(waiting);
        if (IsInCluster)
        {
            throw EngineApiException.Unavailable(AlreadyInSwarm);
        }

        Action<ClusterEntryOptions> configure = ClusterSettings.Read(request, options.Value.ManagerListenAddress);
        string manager = request.RemoteAddrs is [var first, ..]
            ? AddressResolver.ReadRemote(first)
            : throw EngineApiException.BadRequest("at least 1 RemoteAddr is required to join");
        CheckToken(request.JoinToken);
        _joinCancellation.Dispose();
        _joinCancellation = new CancellationTokenSource();
        CancellationToken cancellation = _joinCancellation.Token;
        Task joining = CallNodeAsync(async () =>
        {
            await _node.JoinAsync(manager, request.JoinToken, configure, cancellation);
            await WaitUntilReadyAsync(cancellation);
        });
        _joining = joining;
        try
        {
            await joining.WaitAsync(options.Value.JoinTimeout, CancellationToken.None);
        }
        catch (TimeoutException)
        {
            if (!joining.IsCompleted)
            {
                _ = LogResultAsync(joining, manager);
                throw EngineApiException.Unavailable(JoinTimedOut);
            }

            await joining;
        }
    }

    /// <summary>Stops the node's tasks and leaves the cluster.</summary>
    /// <param name="force">True to leave even if the cluster could lose quorum or its state.</param>
    /// <param name="waiting">Cancels the wait for earlier requests.</param>
    /// <exception cref="EngineApiException">The request was rejected.</exception>
    public async Task LeaveAsync(bool force, CancellationToken waiting)
    {
        using IDisposable turn = await EnterAsync(waiting);
        if (!_joining.IsCompleted)
        {
            await _joinCancellation.CancelAsync();
            await _joining.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!IsInCluster)
            {
                return;
            }
        }

        switch (_node.Status.State)
        {
            case SwarmNodeState.NoCluster:
                throw EngineApiException.Unavailable(NotInSwarm);
            case SwarmNodeState.Locked when !force:
                throw EngineApiException.Unavailable(LeaveLocked);
            case SwarmNodeState.Manager when !force:
                throw EngineApiException.Unavailable(
                    DescribeLeaveImpact(_node.Manager?.ManagerStatuses.Members) + await DescribeLastCopiesAsync(waiting)
                );
            case SwarmNodeState.Manager:
                await CallNodeAsync(LeaveAsManagerAsync);
                break;
            case SwarmNodeState.Worker:
                await CallNodeAsync(() => _node.LeaveAsync(force));
                break;
            default:
                await CallNodeAsync(() => _node.LeaveAsync(force: true));
                break;
        }
    }

    /// <summary>Unlocks and starts a locked manager.</summary>
    /// <param name="key">The unlock key.</param>
    /// <param name="waiting">Cancels the wait for earlier requests.</param>
    /// <exception cref="EngineApiException">The request was rejected.</exception>
    public async Task UnlockAsync(string key, CancellationToken waiting)
    {
        using IDisposable turn = await EnterAsync(waiting);
        SwarmNodeStatus status = _node.Status;
        if (status.State != SwarmNodeState.Locked)
        {
            throw NodeStates.FindProblem(status) is { } problem
                ? EngineApiException.Unavailable(problem)
                : EngineApiException.Conflict("swarm is not locked");
        }

        try
        {
            _ = UnlockKey.Parse(key);
        }
        catch (SwarmException)
        {
            throw EngineApiException.BadRequest("invalid key string");
        }

        try
        {
            await _node.UnlockAsync(key, CancellationToken.None);
            await WaitUntilReadyAsync(CancellationToken.None);
        }
        catch (Exception e) when (e is ManagerLockedException || e.InnerException is ManagerLockedException)
        {
            throw new EngineApiException(StatusCodes.Status401Unauthorized, "swarm could not be unlocked: invalid key provided");
        }
        catch (SwarmException e)
        {
            throw EngineApiException.ServerError($"swarm component could not be started: {e.Message}");
        }
    }

    public void Dispose()
    {
        _gate.Dispose();
        _joinCancellation.Dispose();
    }

    /// <summary>Describes the consequences of this manager leaving the cluster.</summary>
    /// <param name="members">The cluster's managers, or null if the local manager is not running.</param>
    internal static string DescribeLeaveImpact(IReadOnlyList<ManagerMember>? members)
    {
        const string Start = "You are attempting to leave the swarm on a node that is participating as a manager. ";
        const string End =
            "The only way to restore a swarm that has lost consensus is to reinitialize it with `--force-new-cluster`. "
            + "Use `--force` to suppress this message.";
        if (members is null)
        {
            return $"{Start}Doing so may lose the consensus of your cluster. {End}";
        }

        if (members.Count <= 1)
        {
            return $"{Start}Removing the last manager erases all current state of the swarm. Use `--force` to ignore this message. ";
        }

        int reachable = members.Count(static m => m.Reachability == RaftMemberStatus.Types.Reachability.Reachable);
        return reachable - 2 > members.Count - reachable
            ? Start + End
            : $"{Start}Removing this node leaves {reachable - 1} managers out of {members.Count}. "
                + $"Without a Raft quorum your swarm will be inaccessible. {End}";
    }

    // Docker prefixes manager errors with "rpc error", but not errors from the local node.
    private static async Task CallNodeAsync(Func<Task> call)
    {
        try
        {
            await call();
        }
        catch (SwarmException e)
        {
            throw new EngineApiException(EngineErrors.Find(e)!.Status, DockerErrorMessages.UseDockerCommands(e.Message));
        }
        catch (Exception e) when (e is InvalidOperationException or OperationCanceledException)
        {
            throw EngineApiException.Unavailable(e.Message);
        }
    }

    private static void CheckToken(string token)
    {
        try
        {
            _ = JoinToken.Parse(token);
        }
        catch (SwarmException)
        {
            throw EngineApiException.ServerError("invalid join token");
        }
    }

    private async Task ForceNewClusterAsync(Action<ClusterEntryOptions> configure)
    {
        SwarmNodeStatus status = _node.Status;
        if (status.State != SwarmNodeState.Manager)
        {
            throw EngineApiException.Unavailable(NodeStates.FindProblem(status) ?? NodeStates.Worker);
        }

        try
        {
            await CallNodeAsync(() => _node.ForceNewClusterAsync(configure));
        }
        catch (EngineApiException) when (_node.Status.State == SwarmNodeState.Locked)
        {
            throw EngineApiException.Unavailable(NodeStates.Locked);
        }
    }

    // Like Docker, wait for the first manager session so that a follow-up command, such as listing nodes, finds both this node and a
    // leader.
    private async Task WaitUntilReadyAsync(CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(options.Value.JoinTimeout);
        using var timer = new PeriodicTimer(CheckInterval);
        try
        {
            while (_node.Status is { IsReady: false, State: SwarmNodeState.Manager or SwarmNodeState.Worker })
            {
                await timer.WaitForNextTickAsync(limit.Token);
            }
        }
        catch (OperationCanceledException)
        {
            // The node keeps retrying, and 'docker info' shows its state.
        }
    }

    private async Task ChangeSpecAsync(DockerSwarmSpec spec)
    {
        Cluster cluster = (await access.Client.Clusters.ListAsync()).Single();
        ClusterSpec changed = cluster.Spec.Clone();
        ClusterMapping.Apply(spec, changed);
        if (!changed.Equals(cluster.Spec))
        {
            await access.Client.Clusters.UpdateAsync(cluster.Id, stored => ClusterMapping.Apply(spec, stored));
        }
    }

    // Try demotion first so that the remaining managers keep quorum.
    private async Task LeaveAsManagerAsync()
    {
        using var limit = new CancellationTokenSource(DemotionTimeout);
        try
        {
            await LeaveAfterDemotionAsync(limit.Token);
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException)
        {
            await _node.LeaveAsync(force: true);
        }
    }

    private async Task LeaveAfterDemotionAsync(CancellationToken cancellationToken)
    {
        try
        {
            await _node.LeaveAsync(force: false, cancellationToken);
        }
        catch (SwarmException e) when (e.Reason == NodeData.LastCopyReason)
        {
            // The user has given up the data, but not the quorum.
            await access.Client.Nodes.UpdateAsync(_node.NodeId, static spec => spec.DesiredRole = NodeRole.Worker, cancellationToken);
            while (_node.Status.State == SwarmNodeState.Manager)
            {
                await Task.Delay(DemotionPollInterval, cancellationToken);
            }

            await _node.LeaveAsync(force: true, cancellationToken);
        }
    }

    // Docker's message tells a manager to use --force, which would also give up its data.
    private async Task<string> DescribeLastCopiesAsync(CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(LastCopiesTimeout);
        try
        {
            IReadOnlyList<Client.LastCopy> lost = await access.Client.Nodes.ListLastCopiesAsync(_node.NodeId, limit.Token);
            return lost.Count == 0
                ? ""
                : $" This node also has the only copy of {string.Join(", ", lost.Take(MaxNamed))}{(lost.Count > MaxNamed ? " and more" : "")}. "
                    + $"To keep that data, first run 'swarmctl node drain --move-data {_node.NodeId}'.";
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException)
        {
            // Without a leader, the warning about the quorum is all that is known.
            return "";
        }
    }

    // The request has already timed out, so a failure can only be logged.
    private async Task LogResultAsync(Task joining, string manager)
    {
        try
        {
            await joining;
        }
        catch (Exception e)
        {
            EngineApiLog.JoinFailed(logger, manager, e.Message);
        }
    }

    private async Task<IDisposable> EnterAsync(CancellationToken waiting)
    {
        await _gate.WaitAsync(waiting);
        return new Releaser(_gate);
    }

    private sealed class Releaser(SemaphoreSlim gate) : IDisposable
    {
        public void Dispose() => gate.Release();
    }
}

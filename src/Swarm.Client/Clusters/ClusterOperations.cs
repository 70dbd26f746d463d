// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using static Swarm.Client.Internal.ApiCalls;
using Filters = Swarm.Api.ListClustersRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Reads and updates cluster settings and join tokens. Thread-safe.</summary>
public class ClusterOperations : ObjectOperations<Cluster, Filters>
{
    private static readonly TimeSpan _recoveryInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan _recoveryTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Initializes a new instance for mocking. Only overridden members are usable.</summary>
    protected ClusterOperations()
        : this(TestDoubles.Calls) { }

    internal ClusterOperations(ApiCalls calls)
        : base(calls, ObjectKind.Cluster) { }

    /// <summary>Updates the cluster spec. On a version conflict, rereads the cluster and retries, for up to 20 attempts.</summary>
    /// <param name="id">The cluster ID.</param>
    /// <param name="change">A callback that modifies the spec in place. It may be called more than once.</param>
    /// <param name="rotation">The keys and tokens to rotate, if any.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The updated cluster, with its keys redacted.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The new spec is not valid, or the call failed.</exception>
    public virtual Task<Cluster> UpdateAsync(
        string id,
        Action<ClusterSpec> change,
        KeyRotation? rotation = null,
        CancellationToken cancellationToken = default
    ) =>
        ChangeAsync(
            id,
            static stored => stored.Spec,
            change,
            async (stored, spec) =>
            {
                var request = new UpdateClusterRequest
                {
                    ClusterId = id,
                    ClusterVersion = stored.Meta.Version,
                    Spec = spec,
                    Rotation = rotation ?? new(),
                };
                return (await CallAsync(Control.UpdateClusterAsync(request, cancellationToken: cancellationToken))).Cluster;
            },
            cancellationToken
        );

    /// <summary>
    /// Waits for a root CA rotation to finish, returning immediately if none is in progress. To start one, update <c>CaConfig</c> in the
    /// spec.
    /// </summary>
    /// <param name="id">The cluster ID.</param>
    /// <param name="progress">An optional receiver for progress updates as nodes renew their certificates.</param>
    /// <param name="cancellationToken">Cancels the wait, but not the rotation.</param>
    /// <returns>The cluster with its new root certificate and join tokens.</returns>
    /// <exception cref="Swarm.Core.SwarmException">A call failed.</exception>
    public virtual async Task<Cluster> WaitForRootAsync(
        string id,
        IProgress<RootRotationProgress>? progress = null,
        CancellationToken cancellationToken = default
    )
    {
        var nodes = new NodeOperations(Calls);
        using var cache = new WaitCache(
            Calls,
            id,
            async token => [await GetAsync(id, token), .. await nodes.ListAsync(null, token)],
            static _ => [WaitCache.Entry("cluster"), WaitCache.Entry("node")]
        );
        await cache.ReadAsync(cancellationToken);
        while (true)
        {
            Cluster cluster = cache.All<Cluster>()[0];
            if (RootRotationProgress.Of(cluster, cache.All<Node>()) is not { } current)
            {
                // SwarmKit does not redact keys in watch events.
                return cache.IsConfirmed ? cluster : await GetAsync(id, cancellationToken);
            }

            progress?.Report(current);
            await cache.WaitForChangeAsync(current.Waiting.Count, TimeSpan.MaxValue, cancellationToken);
        }
    }

    /// <summary>
    /// Recovers a cluster that has lost quorum. The connected manager becomes the only manager, keeping all the state in its log, without a
    /// process restart. Use this only if the missing managers are gone for good: if they are still running behind a network partition, the
    /// result is two clusters (split brain). Changes known only to them are lost.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait, but not the recovery.</param>
    /// <returns>The host names of the former managers, once the cluster has a leader again.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the cluster has a leader, or may be electing one. Nothing was changed. Other codes: a call failed, or there is no
    /// leader after two minutes.
    /// </exception>
    public virtual async Task<IReadOnlyList<string>> RecoverAsync(CancellationToken cancellationToken = default)
    {
        Api.Ext.ForceNewClusterResponse response = await CallAsync(
            Calls.Recovery.ForceNewClusterAsync(new(), cancellationToken: cancellationToken),
            "this manager must be restarted with --force-new-cluster"
        );

        // There is nothing to watch while the manager restarts, so retry until it responds.
        long started = Calls.Time.GetTimestamp();
        while (true)
        {
            await Task.Delay(_recoveryInterval, Calls.Time, cancellationToken);
            try
            {
                await ListAsync(null, cancellationToken);
                return response.FormerManagers;
            }
            catch (SwarmException) when (Calls.Time.GetElapsedTime(started) < _recoveryTimeout)
            {
                // The manager is still restarting.
            }
        }
    }

    /// <summary>
    /// Marks this cluster as the one to keep active if its peers ever split into two clusters. By default the older cluster wins;
    /// otherwise, the most recently preferred one does. If this cluster is suspended, it resumes after about 30 seconds, once the other has
    /// stopped or is unreachable.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The updated cluster, with its keys redacted.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public virtual async Task<Cluster> MarkPreferredAsync(CancellationToken cancellationToken = default)
    {
        Cluster cluster = await ResolveAsync(SwarmDefaults.ClusterName, cancellationToken);
        return await UpdateAsync(
            cluster.Id,
            spec => OtherCluster.Prefer(spec.Annotations, Calls.Time.GetUtcNow()),
            null,
            cancellationToken
        );
    }

    /// <summary>Gets the key needed to unlock managers at startup.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The secret key, in the form <c>SWMKEY-1-…</c>, or null if manager locking is disabled.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The call failed.</exception>
    public virtual async Task<string?> GetUnlockKeyAsync(CancellationToken cancellationToken = default)
    {
        GetUnlockKeyResponse answer = await CallAsync(
            Calls.Ca.GetUnlockKeyAsync(new GetUnlockKeyRequest(), cancellationToken: cancellationToken)
        );
        return answer.UnlockKey.IsEmpty ? null : UnlockKey.FromBytes(answer.UnlockKey.Span).Text;
    }

    /// <summary>Watches the cluster object. Resumes after a disconnect or leader change without missing or duplicating changes.</summary>
    /// <param name="options">The watch options. By default, the current cluster object is reported first.</param>
    /// <param name="cancellationToken">Stops the watch.</param>
    /// <returns>A stream of changes that continues until an error occurs or the caller stops reading.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The managers were unreachable for too long, or the call failed.</exception>
    public virtual IAsyncEnumerable<ObjectChange<Cluster>> WatchAsync(
        ObjectWatchOptions? options = null,
        CancellationToken cancellationToken = default
    ) => WatchByNameAsync(reference: null, namePrefix: null, options, cancellationToken);

    private protected override async Task<Cluster> SendGetAsync(string id, CancellationToken cancellationToken) =>
        (await CallAsync(Control.GetClusterAsync(new() { ClusterId = id }, cancellationToken: cancellationToken))).Cluster;

    private protected override async Task<IReadOnlyList<Cluster>> SendListAsync(Filters filters, CancellationToken cancellationToken) =>
        (await CallAsync(Control.ListClustersAsync(new() { Filters = filters }, cancellationToken: cancellationToken))).Clusters;

    private protected override (RepeatedField<string> Names, RepeatedField<string> IdPrefixes) GetLists(Filters filters) =>
        (filters.Names, filters.IdPrefixes);
}

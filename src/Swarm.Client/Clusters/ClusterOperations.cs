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

/// <summary>Reads and changes the cluster object with its settings and join tokens. Thread-safe.</summary>
public class ClusterOperations : ObjectOperations<Cluster, Filters>
{
    private static readonly TimeSpan _recoveryInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan _recoveryTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected ClusterOperations()
        : this(TestDoubles.Calls) { }

    internal ClusterOperations(ApiCalls calls)
        : base(calls, ObjectKind.Cluster) { }

    /// <summary>
    /// Changes the spec of the cluster. If another client changes the cluster at the same time, the method reads it again and retries, up
    /// to 20 times in total.
    /// </summary>
    /// <param name="id">The id of the cluster.</param>
    /// <param name="change">Changes the spec in place. It can be called more than once.</param>
    /// <param name="rotation">The keys and tokens to rotate. Default: none.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The cluster as stored, without its keys.</returns>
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
    /// Waits until the cluster has changed its root certificate. A change starts with an update of <c>CaConfig</c> in the spec. Returns
    /// immediately if the cluster does not change its root certificate.
    /// </summary>
    /// <param name="id">The id of the cluster.</param>
    /// <param name="progress">Receives the progress as nodes renew their certificates. Default: none.</param>
    /// <param name="cancellationToken">Stops the wait. The change continues.</param>
    /// <returns>The cluster with the new root certificate and the new join tokens.</returns>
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
    /// Recovers a cluster whose managers have lost their quorum. The manager that this client calls becomes the only manager, with the
    /// complete state of its log. Its process continues. Use this only if the missing managers cannot return: if they still run behind a
    /// partition, there are two clusters afterwards (split brain). Changes that only they had are lost.
    /// </summary>
    /// <param name="cancellationToken">Stops the wait. The recovery continues.</param>
    /// <returns>The host names of the former managers, when the cluster has a leader again.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the cluster has a leader, or may be electing one. Nothing was changed. Other codes: a call failed, or there is no
    /// leader after two minutes.
    /// </exception>
    public virtual async Task<IReadOnlyList<string>> RecoverAsync(CancellationToken cancellationToken = default)
    {
        Api.Ext.ForceNewClusterResponse response = await CallAsync(
            Calls.Recovery.ForceNewClusterAsync(new(), cancellationToken: cancellationToken),
            "this manager must be started again with --force-new-cluster"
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
                // The manager is starting its parts again.
            }
        }
    }

    /// <summary>
    /// Decides that this cluster works if its peers have a second one, now or later. Without this, the older cluster works. If this cluster
    /// has stopped, it continues about 30 s later, when the other one has stopped or no longer responds. The last such decision counts.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The cluster as stored, without its keys.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public virtual async Task<Cluster> PreferAsync(CancellationToken cancellationToken = default)
    {
        Cluster cluster = await ResolveAsync(SwarmDefaults.ClusterName, cancellationToken);
        return await UpdateAsync(
            cluster.Id,
            spec => OtherCluster.Prefer(spec.Annotations, Calls.Time.GetUtcNow()),
            null,
            cancellationToken
        );
    }

    /// <summary>Gets the key that unlocks locked managers when they start.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The key, as <c>SWMKEY-1-…</c>. It is a secret. Null if managers are not locked.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The call failed.</exception>
    public virtual async Task<string?> GetUnlockKeyAsync(CancellationToken cancellationToken = default)
    {
        GetUnlockKeyResponse answer = await CallAsync(
            Calls.Ca.GetUnlockKeyAsync(new GetUnlockKeyRequest(), cancellationToken: cancellationToken)
        );
        return answer.UnlockKey.IsEmpty ? null : UnlockKey.FromBytes(answer.UnlockKey.Span).Text;
    }

    /// <summary>
    /// Watches the cluster object. Continues after a lost connection and after a change of the leader, without a missing or repeated
    /// change.
    /// </summary>
    /// <param name="options">The options. Default: all default values, which first report the existing cluster object.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <returns>The changes. The stream ends only with an error or when the caller stops reading.</returns>
    /// <exception cref="Swarm.Core.SwarmException">No manager was reachable for too long, or the call failed.</exception>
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

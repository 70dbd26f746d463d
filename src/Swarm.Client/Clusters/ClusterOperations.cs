// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Rpc;
using static Swarm.Client.Internal.ApiCalls;
using Filters = Swarm.Api.ListClustersRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Reads and changes the cluster object with its settings and join tokens. Thread-safe.</summary>
public class ClusterOperations : ObjectOperations<Cluster, Filters>
{
    private static readonly TimeSpan _rootInterval = TimeSpan.FromSeconds(1);

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected ClusterOperations()
        : this(null!) { }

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
    /// <param name="progress">Receives the progress, about once per second. Default: none.</param>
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
        while (true)
        {
            Cluster cluster = await GetAsync(id, cancellationToken);
            if (
                RootRotationProgress.Of(OperatingSystemCertificateIssuer.Instance, cluster, await nodes.ListAsync(null, cancellationToken))
                is not { } current
            )
            {
                return cluster;
            }

            progress?.Report(current);
            await Task.Delay(_rootInterval, Calls.Time, cancellationToken);
        }
    }

    /// <summary>Gets the key that unlocks locked managers when they start.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The key. Null if managers are not locked.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The call failed.</exception>
    public virtual async Task<UnlockKey?> GetUnlockKeyAsync(CancellationToken cancellationToken = default)
    {
        GetUnlockKeyResponse answer = await CallAsync(
            Calls.Ca.GetUnlockKeyAsync(new GetUnlockKeyRequest(), cancellationToken: cancellationToken)
        );
        return answer.UnlockKey.IsEmpty ? null : UnlockKey.FromBytes(answer.UnlockKey.Span);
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

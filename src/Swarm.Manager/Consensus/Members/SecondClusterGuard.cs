// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.Extensions.Logging;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager.Internal;

/// <summary>
/// Stops a new cluster while managers of another cluster call it. This happens if a manager has lost its state directory, and is started with
/// options that create a cluster. Thread-safe.
/// </summary>
/// <remarks>
/// Anybody can forge the certificate of such a call. So the guard never stops a cluster that has a second node, or that is in use and older than
/// a minute. An application declares its work as soon as it starts, so use alone says nothing in this minute.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SecondClusterGuard(StoreWriter writer, TimeProvider time, ILogger logger) : Interceptor
{
    // Managers call a missing member every few seconds.
    private static readonly TimeSpan CallInterval = TimeSpan.FromMinutes(1);

    private volatile Call? _last;

    /// <summary>Gets why the cluster runs no work and accepts no requests. Empty if it works.</summary>
    public string Problem => _last is { } call && time.GetElapsedTime(call.Timestamp) < CallInterval ? call.Problem : "";

    /// <summary>The server has rejected a certificate.</summary>
    public void OnRejected(CertificateSubject caller)
    {
        StoreView state = writer.Committed;
        if (
            caller.OrganizationalUnit != SwarmRoleNames.Manager
            || state.All<Cluster>().FirstOrDefault() is not { } own
            || caller.Organization == own.Id
        )
        {
            return;
        }

        bool isNews = Problem.Length == 0;
        if (state.Count<Node>() > 1 || !SwarmId.IsValid(caller.Organization) || (isNews && IsEstablished(own, state)))
        {
            return;
        }

        string problem =
            $"this node has created a new cluster, but managers of cluster {caller.Organization} call it as their member. "
            + "So it runs no jobs, and accepts no requests. If it has lost its state directory, stop it, and empty the directory. "
            + "Then start it with the Peers and the Secret of the other hosts, or with --join-addr and the --join-token for managers "
            + "(in C#: SwarmNodeOptions.Cluster.JoinAddress and JoinToken). To keep the new cluster, demote and remove the former node in the other cluster";
        _last = new Call(time.GetTimestamp(), problem);
        if (isNews)
        {
            ManagerLog.SecondCluster(logger, problem);
        }
    }

    /// <inheritdoc/>
    public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    ) =>
        Problem is { Length: > 0 } problem
            ? throw new SwarmException(SwarmErrorCode.FailedPrecondition, problem)
            : continuation(request, context);

    private bool IsEstablished(Cluster own, StoreView state) =>
        time.GetUtcNow() - own.Meta?.CreatedAt.ToTime() >= CallInterval
        && (state.Count<Service>() > 0 || state.ResourcesByKind(ClaimIds.WorkResourceKind).Any());

    private sealed record Call(long Timestamp, string Problem);
}

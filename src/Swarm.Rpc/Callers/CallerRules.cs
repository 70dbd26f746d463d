// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Internal;

/// <summary>Authorization options shared by TLS and in-memory servers.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public class CallerRules
{
    /// <summary>Gets or sets the full names of the feature methods that may be called over a link. The default is an empty list.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyList<string> CriticalFeatureMethods { get; set; } = [];

    /// <summary>
    /// Gets or sets the only server name to answer to, or null for any. To a caller that is looking for a manager, a worker's port must
    /// look closed: a certificate with another name would tell it that the cluster is misconfigured.
    /// </summary>
    public string? OnlyServerName { get; set; }

    /// <summary>
    /// Gets or sets a predicate that tests whether an ID belongs to a removed node or revoked client, whose certificate must be rejected.
    /// It is invoked for every call, on any thread. The default always returns false.
    /// </summary>
    public Func<string, bool> IsBlacklisted { get; set; } = static _ => false;

    /// <summary>
    /// Gets or sets a predicate that tests whether the cluster state lists a node ID as a worker. Such a node is treated as a worker even
    /// if it still holds a manager certificate. The predicate can be called on any thread. The default always returns false.
    /// </summary>
    public Func<string, bool> IsWorker { get; set; } = static _ => false;

    /// <summary>
    /// Gets or sets a predicate that tests whether a node ID belongs to a reserved worker, which may call only the methods marked
    /// <see cref="AllowedCallers.ReservedWorker"/>. The predicate can be called on any thread. The default always returns false.
    /// </summary>
    public Func<string, bool> IsReservedWorker { get; set; } = static _ => false;

    /// <summary>
    /// Gets or sets a predicate that takes a node or client ID and a PEM certificate, and tests whether it is the latest one issued to that
    /// ID. Such a certificate is accepted even if an earlier root signed it; once expired, it is accepted only for renewal. The predicate
    /// can be called on any thread. The default always returns false.
    /// </summary>
    public Func<string, ByteString, bool> IsLatestCertificate { get; set; } = static (_, _) => false;

    /// <summary>
    /// Gets or sets a function that maps a worker's ID to its role when calling client methods: <see cref="CallerRole.Client"/>,
    /// <see cref="CallerRole.ReadOnlyClient"/>, or <see cref="CallerRole.None"/> (the default) to reject the call. Any
    /// <c>SwarmException</c> it throws is returned to the worker.
    /// </summary>
    public Func<string, CallerRole> WorkerClientRole { get; set; } = static _ => CallerRole.None;

    /// <summary>
    /// Gets or sets a function that returns which callers may call a method. The default, <see cref="MethodPolicy.Of"/>, supports only the
    /// orchestrator's methods. To include jobs and other features, use <c>SwarmManager.GetAllowedCallers</c>.
    /// </summary>
    public Func<string, AllowedCallers> Roles { get; set; } = static method => MethodPolicy.Of(method).Callers;

    /// <summary>
    /// Gets or sets a callback that receives the address of a caller that connects as a node, but shares no root certificate with this
    /// server. Anyone can trigger it. It can be called on any thread.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Action<string> UntrustedNodeCalled { get; set; } = static _ => { };

    /// <summary>
    /// Gets or sets a predicate that tests whether a peer's certificate is newer than this manager's record of the node. If so, the node
    /// may have been promoted while this manager was offline.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<PeerIdentity, bool> HasNewerCertificate { get; set; } = static _ => false;
}

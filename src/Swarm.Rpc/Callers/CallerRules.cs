// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>The options that decide who may call a server. They are the same for servers with TLS and in memory.</summary>
public abstract class CallerRules
{
    /// <summary>Gets or sets the full names of the feature methods that may be called over a link. Default: none.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyList<string> VitalFeatureMethods { get; set; } = [];

    /// <summary>
    /// Gets or sets a function that returns true for the id of a node that was removed from the cluster, or of a client that was revoked.
    /// Its certificate is rejected. The server calls this function for each call, on any thread. Default: there is no such id.
    /// </summary>
    public Func<string, bool> IsBlacklisted { get; set; } = static _ => false;

    /// <summary>
    /// Gets or sets a function that returns true for the id of a node that is a worker in the state of the cluster. If it still has the
    /// certificate of a manager, it counts as a worker. The function can be called on any thread. Default: there is no such id.
    /// </summary>
    public Func<string, bool> IsWorker { get; set; } = static _ => false;

    /// <summary>
    /// Gets or sets a function that returns true if a certificate is the last certificate of a node or client. Its arguments are the id in
    /// the certificate, and the certificate in PEM. The server accepts such a certificate, also if it belongs to a former root. If it has
    /// expired, the node can only renew it. The function can be called on any thread. Default: false for all certificates.
    /// </summary>
    public Func<string, ByteString, bool> IsLastCertificate { get; set; } = static (_, _) => false;

    /// <summary>
    /// Gets or sets a function that returns the role of a worker that calls a method for clients: <see cref="CallerRole.Client"/>,
    /// <see cref="CallerRole.ReadOnlyClient"/>, or <see cref="CallerRole.None"/> to reject the call. Its argument is the id of the worker.
    /// If the function throws a <c>SwarmException</c>, the worker receives this error. Default: None.
    /// </summary>
    public Func<string, CallerRole> WorkerClientRole { get; set; } = static _ => CallerRole.None;

    /// <summary>
    /// Gets or sets a function that returns which callers may call a method. The default, <see cref="MethodRoles.Of"/>, supports only the
    /// orchestrator's methods. To include jobs and other features, use <c>SwarmManager.GetAllowedCallers</c>.
    /// </summary>
    public Func<string, AllowedCallers> Roles { get; set; } = MethodRoles.Of;

    /// <summary>Gets or sets the action that receives the subject of a certificate that the server does not trust. Anybody can forge it.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Action<CertificateSubject> CertificateRejected { get; set; } = static _ => { };

    /// <summary>
    /// Gets or sets the function that checks whether the certificate of a peer is newer than what this manager knows about its node. The node
    /// can then have been promoted while this manager was off.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<PeerIdentity, bool> HasNewerCertificate { get; set; } = static _ => false;
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>Log messages for a node. Event IDs and names are part of the public contract, so do not change existing ones.</summary>
internal static partial class HostingLog
{
    [LoggerMessage(EventId = 1, Level = LogLevel.Information, Message = "starting cluster {Cluster} with manager {Node}")]
    public static partial void ClusterStarting(ILogger logger, string cluster, string node);

    [LoggerMessage(EventId = 2, Level = LogLevel.Information, Message = "joined cluster {Cluster} as {Role} {Node}")]
    public static partial void Joined(ILogger logger, string cluster, NodeRole role, string node);

    [LoggerMessage(
        EventId = 4,
        Level = LogLevel.Information,
        Message = "node {Node} of cluster {Cluster} is running as {Role} with state directory {Directory}"
    )]
    public static partial void NodeRunning(ILogger logger, string node, string cluster, NodeRole role, string directory);

    [LoggerMessage(EventId = 5, Level = LogLevel.Information, Message = "node {Node} is stopping. It {Tasks}")]
    public static partial void NodeStopping(ILogger logger, string node, string tasks);

    [LoggerMessage(EventId = 8, Level = LogLevel.Information, Message = "node {Node} is now running as {Role}")]
    public static partial void RoleChanged(ILogger logger, string node, NodeRole role);

    [LoggerMessage(
        EventId = 9,
        Level = LogLevel.Error,
        Message = "node {Node} has a {Role} certificate but cannot take on that role yet. Retrying in {Wait}: {Reason}"
    )]
    public static partial void RoleChangeFailed(ILogger logger, string node, NodeRole role, string wait, string reason);

    [LoggerMessage(EventId = 15, Level = LogLevel.Warning, Message = "manager {Node} was removed from the cluster's set of managers")]
    public static partial void ManagerRemoved(ILogger logger, string node);

    [LoggerMessage(
        EventId = 16,
        Level = LogLevel.Critical,
        Message = "the manager component of node {Node} stopped because its Raft log failed: {Reason}. "
            + "The node's tasks keep running under the other managers. Restarting the manager component in {Wait}"
    )]
    public static partial void ManagerFailed(ILogger logger, string node, string reason, string wait);

    [LoggerMessage(
        EventId = 17,
        Level = LogLevel.Information,
        Message = "the other managers received this manager's new address: {Address}"
    )]
    public static partial void AddressAnnounced(ILogger logger, string address);

    [LoggerMessage(
        EventId = 18,
        Level = LogLevel.Warning,
        Message = "the other managers have not yet received this manager's new address {Address}: {Reason}"
    )]
    public static partial void AddressNotAnnounced(ILogger logger, string address, string reason);

    [LoggerMessage(
        EventId = 19,
        Level = LogLevel.Information,
        Message = "node {Node} left cluster {Cluster} and deleted only its local data"
    )]
    public static partial void Left(ILogger logger, string node, string cluster);

    [LoggerMessage(EventId = 10, Level = LogLevel.Information, Message = "session with the manager at {Manager}")]
    public static partial void SessionOpened(ILogger logger, string manager);

    [LoggerMessage(EventId = 11, Level = LogLevel.Warning, Message = "no session with a manager ({Code}): {Reason}{Hint}")]
    public static partial void SessionLost(ILogger logger, SwarmErrorCode code, string reason, string hint);

    [LoggerMessage(EventId = 12, Level = LogLevel.Error, Message = "failed to save the manager addresses for the next start: {Reason}")]
    public static partial void ManagersNotSaved(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 13,
        Level = LogLevel.Warning,
        Message = "manager discovery failed, so the node is using the managers it already knows: {Reason}"
    )]
    public static partial void NotDiscovered(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 14,
        Level = LogLevel.Information,
        Message = "the node lost all known managers and discovered others: {Managers}"
    )]
    public static partial void Rediscovered(ILogger logger, string managers);

    [LoggerMessage(EventId = 20, Level = LogLevel.Information, Message = "renewed the node certificate, valid until {NotAfter:u}")]
    public static partial void Renewed(ILogger logger, DateTimeOffset notAfter);

    [LoggerMessage(
        EventId = 21,
        Level = LogLevel.Warning,
        Message = "failed to renew the node certificate, valid until {NotAfter:u}. Retrying in {Wait}: {Reason}"
    )]
    public static partial void NotRenewed(ILogger logger, DateTimeOffset notAfter, string wait, string reason);

    [LoggerMessage(
        EventId = 22,
        Level = LogLevel.Error,
        Message = "rejected the root certificate sent by the manager and kept the current one: {Reason}"
    )]
    public static partial void RootNotApplied(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 23,
        Level = LogLevel.Error,
        Message = "failed to encrypt or decrypt the node's private key after an autolock change. Retrying in {Wait}: {Reason}"
    )]
    public static partial void KeysNotEncrypted(ILogger logger, string wait, string reason);

    [LoggerMessage(
        EventId = 24,
        Level = LogLevel.Warning,
        Message = "this manager is now the only manager of a new cluster, with all the state from its log. "
            + "Do not restart the other managers of the old cluster"
    )]
    public static partial void ForcedNewCluster(ILogger logger);

    [LoggerMessage(
        EventId = 25,
        Level = LogLevel.Warning,
        Message = "the certificate of manager {Node} is valid from {NotBefore:u} to {NotAfter:u}, but the system clock shows {Now:u}. "
            + "The manager issued itself a new certificate using the root key in its log. If the clock is wrong, correct it"
    )]
    public static partial void RenewedFromLog(
        ILogger logger,
        string node,
        DateTimeOffset notBefore,
        DateTimeOffset notAfter,
        DateTimeOffset now
    );

    [LoggerMessage(
        EventId = 26,
        Level = LogLevel.Error,
        Message = "node {Node} was removed from cluster {Cluster}: the managers are rejecting its certificate. "
            + "Its tasks keep running until the node stops. "
            + "If Peers is set, it rejoins on its next start, or within 30 s if it is ephemeral. "
            + "Otherwise, it must first leave the cluster ('swarmd leave' with the same options)"
    )]
    public static partial void Removed(ILogger logger, string node, string cluster);

    [LoggerMessage(
        EventId = 27,
        Level = LogLevel.Critical,
        Message = "node {Node} cannot run as a manager with its current log. Its tasks keep running under the other managers. {Reason}"
    )]
    public static partial void LogUnusable(ILogger logger, string node, string reason);

    [LoggerMessage(
        EventId = 28,
        Level = LogLevel.Warning,
        Message = "startup failed, and the node's new identity could not be deleted. "
            + "Empty the state directory before restarting the node: {Reason}"
    )]
    public static partial void IdentityNotDeleted(ILogger logger, string reason);

    [LoggerMessage(EventId = 29, Level = LogLevel.Warning, Message = "the node is running without a cluster ({State}): {Reason}")]
    public static partial void OutsideCluster(ILogger logger, SwarmNodeState state, string reason);

    [LoggerMessage(EventId = 31, Level = LogLevel.Information, Message = "created declared service {Service}")]
    public static partial void ServiceDeclared(ILogger logger, string service);

    [LoggerMessage(EventId = 32, Level = LogLevel.Information, Message = "the host stopped before the node finished starting")]
    public static partial void StartCanceled(ILogger logger);

    [LoggerMessage(
        EventId = 33,
        Level = LogLevel.Warning,
        Message = "the node left its cluster, but executor {Executor} failed to clean up after its tasks: {Reason}"
    )]
    public static partial void WorkNotRemoved(ILogger logger, string executor, string reason);

    [LoggerMessage(
        EventId = 34,
        Level = LogLevel.Warning,
        Message = "this machine's only address is {Address}, so other machines cannot join the cluster. "
            + "To select a different address, use 'docker swarm init --advertise-addr ADDRESS' or SwarmNodeOptions.Addresses.Advertise"
    )]
    public static partial void OnlyLocalAddress(ILogger logger, string address);

    [LoggerMessage(
        EventId = 35,
        Level = LogLevel.Information,
        Message = "the previous message was logged several times. Further repeats are logged only once every {Minutes} minutes"
    )]
    public static partial void DuplicatesSuppressed(ILogger logger, double minutes);

    [LoggerMessage(EventId = 90, Level = LogLevel.Information, Message = "waiting for the cluster: {Reason}")]
    public static partial void WaitingForPeers(ILogger logger, string reason);

    [LoggerMessage(EventId = 91, Level = LogLevel.Warning, Message = "the node cannot join its cluster and will retry: {Reason}")]
    public static partial void PeersDoNotMatch(ILogger logger, string reason);

    [LoggerMessage(EventId = 92, Level = LogLevel.Warning, Message = "the state directory {Directory} is not on a volume, so {Risk}")]
    public static partial void NoVolume(ILogger logger, string directory, string risk);

    [LoggerMessage(
        EventId = 96,
        Level = LogLevel.Warning,
        Message = "no host has an existing cluster, so this node is creating an empty one. "
            + "If there was a cluster before, its stored objects are lost and must be recreated. "
            + "To prevent this, put the state directory on a volume"
    )]
    public static partial void EmptyCluster(ILogger logger);

    [LoggerMessage(
        EventId = 97,
        Level = LogLevel.Information,
        Message = "this manager is stopping. Waiting up to {Wait} for another node to take its place"
    )]
    public static partial void HandoverStarting(ILogger logger, string wait);

    [LoggerMessage(
        EventId = 98,
        Level = LogLevel.Warning,
        Message = "this manager is stopping before another node has taken its place. {Result}"
    )]
    public static partial void HandoverIncomplete(ILogger logger, string result);

    [LoggerMessage(
        EventId = 99,
        Level = LogLevel.Information,
        Message = "the node failed to remove itself from the cluster, so the leader will remove it later: {Reason}"
    )]
    public static partial void NotRemoved(ILogger logger, string reason);

    [LoggerMessage(EventId = 93, Level = LogLevel.Error, Message = "There are two clusters: {Problem}")]
    public static partial void PeerInOtherCluster(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 67,
        Level = LogLevel.Information,
        Message = "The other cluster {Other} is gone, and this cluster is operational"
    )]
    public static partial void OtherClusterGone(ILogger logger, string other);

    [LoggerMessage(
        EventId = 80,
        Level = LogLevel.Warning,
        Message = "the certificate of node {Node} expired at {NotAfter:u}. The node will get a new one as soon as a manager responds. "
            + "If it does not, leave the cluster ('swarmd leave --force' with the same options) and rejoin"
    )]
    public static partial void CertificateExpired(ILogger logger, string node, DateTimeOffset notAfter);

    [LoggerMessage(
        EventId = 81,
        Level = LogLevel.Warning,
        Message = "the certificate of node {Node} is not valid before {NotBefore:u}, but the system clock shows {Now:u}. "
            + "If the clock is wrong, correct it. Otherwise, the node will get a new certificate as soon as a manager responds"
    )]
    public static partial void CertificateFromFuture(ILogger logger, string node, DateTimeOffset notBefore, DateTimeOffset now);

    [LoggerMessage(
        EventId = 82,
        Level = LogLevel.Error,
        Message = "the certificate of manager {Node} is valid only from {NotBefore:u} to {NotAfter:u} and cannot be renewed from its log: "
            + "{Reason}. Check the clock and start the other managers. "
            + "If that does not help, demote this node from another manager, empty its state directory and rejoin"
    )]
    public static partial void NotRenewedFromLog(
        ILogger logger,
        string node,
        DateTimeOffset notBefore,
        DateTimeOffset notAfter,
        string reason
    );

    [LoggerMessage(
        EventId = 94,
        Level = LogLevel.Warning,
        Message = "SwarmNodeOptions.Secret has only {Count} distinct characters, so an attacker could guess it. "
            + "To generate a secret, run 'openssl rand -hex 32'"
    )]
    public static partial void WeakSecret(ILogger logger, int count);

    [LoggerMessage(EventId = 36, Level = LogLevel.Warning, Message = "node {Node} is stopping its components: {Reason}")]
    public static partial void Interrupted(ILogger logger, string node, string reason);

    [LoggerMessage(
        EventId = 37,
        Level = LogLevel.Warning,
        Message = "node {Node} needs a new log, but no leader has accepted its demotion yet. Retrying: {Reason}"
    )]
    public static partial void NewLogRejected(ILogger logger, string node, string reason);

    [LoggerMessage(
        EventId = 38,
        Level = LogLevel.Warning,
        Message = "failed to check whether this machine's address has changed. Retrying: {Reason}"
    )]
    public static partial void AddressNotChecked(ILogger logger, string reason);

    [LoggerMessage(EventId = 39, Level = LogLevel.Error, Message = "node step {Step} failed with an unexpected error")]
    public static partial void StepFailed(ILogger logger, string step, Exception error);

    [LoggerMessage(
        EventId = 95,
        Level = LogLevel.Critical,
        Message = "unexpected error in node component '{Part}'. The node is shutting down. Restart the application"
    )]
    public static partial void UnhandledException(ILogger logger, string part, Exception error);

    [LoggerMessage(
        EventId = 3,
        Level = LogLevel.Warning,
        Message = "gateways and snapshots can reach this node only through a manager, until you fix this and restart it: {Reason}"
    )]
    public static partial void PortNotOpened(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 6,
        Level = LogLevel.Warning,
        Message = "after a restart, this node needs a manager to learn which gateways may connect: {Reason}"
    )]
    public static partial void GatewaysNotKept(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 63,
        Level = LogLevel.Warning,
        Message = "another process is using the state directory {Directory}. Waiting up to {Timeout} for it to exit. "
            + "To run both, give each its own SwarmNodeOptions.StateDirectory"
    )]
    public static partial void DirectoryInUse(ILogger logger, string directory, string timeout);

    [LoggerMessage(EventId = 30, Level = LogLevel.Error, Message = "host feature {Feature} failed during {Operation}")]
    public static partial void HostFeatureFailed(ILogger logger, string feature, string operation, Exception error);

    [LoggerMessage(
        EventId = 65,
        Level = LogLevel.Warning,
        Message = "node {NodeId} is no longer a manager but is keeping its log in {Directory}: {Reason}. "
            + "The log contains the cluster's secrets and may contain changes that the other managers lack. "
            + "Delete this directory if the cluster has all its data"
    )]
    public static partial void LogKept(ILogger logger, string nodeId, string directory, string reason);

    [LoggerMessage(
        EventId = 66,
        Level = LogLevel.Warning,
        Message = "{Path} was corrupt or missing and has been restored from its backup copy"
    )]
    public static partial void RestoredFromCopy(ILogger logger, string path);
}

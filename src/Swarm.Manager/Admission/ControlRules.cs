// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Manager;

/// <summary>
/// Request validation rules that depend on the store. Spec rules are in <see cref="SpecRules"/>, and features define their own. Rules that
/// also exist in SwarmKit use the same message.
/// </summary>
internal static class ControlRules
{
    public static readonly SpecRule ObjectId = new("object-id", InvalidArgument, "{0} ID must be provided");

    public static readonly SpecRule ObjectVersion = new(
        "object-version",
        InvalidArgument,
        "{0} version must be provided: use the version you last read"
    );

    public static readonly SpecRule ObjectSequence = new("object-sequence", OutOfSequence, SwarmKitTexts.OutOfSequence);

    public static readonly SpecRule ObjectExists = new("object-exists", NotFound, "{0} {1} not found");

    public static readonly SpecRule NameFree = new(
        "name-free",
        AlreadyExists,
        "name conflicts with an existing object: {0} {1} already exists"
    );

    public static readonly SpecRule ResponseSize = new(
        "answer-size",
        ResourceExhausted,
        "the response is {0} bytes, which exceeds the limit of {1}: request fewer objects, for example by filtering on ID prefixes"
    );

    // Rules for transactions in application code, which can express writes that the API has no call for.
    public static readonly SpecRule WriteUnsupported = new("write-unsupported", FailedPrecondition, "an extension cannot {0} a {1}: {2}");

    public static readonly SpecRule WriteId = new(
        "write-id",
        InvalidArgument,
        "'{0}' is not a valid ID for a new {1}: call tx.Ids.NewId() for each object, in the transaction that creates it"
    );

    public static readonly SpecRule WriteManagedField = new(
        "write-managed-field",
        InvalidArgument,
        "the write to {0} '{1}' sets fields that the managers own: set only the spec, or a resource's annotations and payload"
    );

    public static readonly SpecRule WriteInPlace = new(
        "write-in-place",
        InvalidArgument,
        "{0} '{1}' was written back with its stored spec: never modify stored objects; change Spec.Clone() and pass it to WithSpec"
    );

    // Cluster rules.
    public static readonly SpecRule ClusterRename = new("cluster-rename", InvalidArgument, "renaming a cluster is not supported");

    public static readonly SpecRule ClusterSigningKey = new(
        "cluster-signing-key",
        InvalidArgument,
        "the new CA key does not match the new root certificate: set both together"
    );

    public static readonly SpecRule ClusterSigningCertificate = new(
        "cluster-signing-certificate",
        InvalidArgument,
        "the new root certificate cannot be used: {0}"
    );

    public static readonly SpecRule ClusterExternalSigner = new(
        "cluster-external-signer",
        FailedPrecondition,
        "without a key, the cluster needs an external CA for this root certificate: {0}"
    );

    public static readonly SpecRule ClusterExternalToExternal = new(
        "cluster-external-to-external",
        FailedPrecondition,
        "cannot switch directly from one external CA to another: first rotate to a root certificate with a key"
    );

    // Node rules.
    public static readonly SpecRule NodeLastManager = new(
        "node-last-manager",
        FailedPrecondition,
        "attempting to demote the last manager of the swarm"
    );

    public static readonly SpecRule NodeDemoteQuorum = new(
        "node-demote-quorum",
        FailedPrecondition,
        "can't remove member from the raft: this would result in a loss of quorum: only {1} of the {0} remaining managers are reachable. "
            + "Restart the unreachable managers first"
    );

    public static readonly SpecRule NodeReservedManager = new(
        "node-reserved-manager",
        FailedPrecondition,
        "node {0} cannot be both reserved and a manager, because untrusted code must not run beside the cluster's keys. "
            + "To reserve a manager, demote it first. To promote a reserved node, reinstall it and join it as a new node"
    );

    public static readonly SpecRule NodeRemoveManager = new(
        "node-remove-manager",
        FailedPrecondition,
        "node {0} is a cluster manager and is a member of the raft cluster. It must be demoted to worker before removal"
    );

    public static readonly SpecRule NodeRemoveReady = new(
        "node-remove-ready",
        FailedPrecondition,
        "node {0} is not down and can't be removed"
    );

    // Service rules.
    public static readonly SpecRule ServiceRename = new("service-rename", Unimplemented, "renaming services is not supported");

    public static readonly SpecRule ServiceModeFixed = new("service-mode-fixed", Unimplemented, "service mode change is not allowed");

    public static readonly SpecRule ServiceNetworksMoved = new(
        "service-networks",
        Unimplemented,
        "networks must be migrated to TaskSpec before being changed"
    );

    public static readonly SpecRule ServiceRollback = new(
        "service-rollback",
        FailedPrecondition,
        "service {0} does not have a previous spec"
    );

    public static readonly SpecRule ServiceRevision = new(
        "service-revision",
        FailedPrecondition,
        "service {0} cannot be rolled back to revision {1}: {2}"
    );

    public static readonly SpecRule FollowedVersion = new(
        "followed-version",
        InvalidArgument,
        "the service follows the latest version of {0} {1}, but does not use it: add it to the service, or remove the label {2}"
    );

    public static readonly SpecRule StartOrderCycle = new(
        "start-order-cycle",
        InvalidArgument,
        "service {0} would wait for itself ({1}): remove one of these services from the label " + TaskSettings.StartAfterLabel
    );

    public static readonly SpecRule PortTaken = new(
        "port-taken",
        InvalidArgument,
        "port '{0}' is already in use by service '{1}' ({2}) as {3} port"
    );

    // A node can't use the same port for both its overlay tunnels and a service.
    public static readonly SpecRule PortDataPath = new(
        "port-data-path",
        InvalidArgument,
        "port {0}/udp cannot be published because it is used for overlay network traffic: publish a different port"
    );

    public static readonly SpecRule PortManager = new(
        "port-manager",
        InvalidArgument,
        "port {0}/tcp cannot be published on all nodes because the managers use it: publish a different port"
    );

    public static readonly SpecRule PortGossip = new(
        "port-gossip",
        InvalidArgument,
        "port {0} cannot be published on all nodes because Docker Engine uses it for network discovery: publish a different port"
    );

    public static readonly SpecRule PortIngressNetwork = new(
        "port-ingress-network",
        FailedPrecondition,
        "service needs ingress network, but no ingress network is present: create it (swarmctl network create ingress --ingress), "
            + "or publish the port in host mode"
    );

    public static readonly SpecRule SecretInternal = new(
        "secret-internal",
        InvalidArgument,
        "secret {0} contains a private key that cannot be exposed to tasks: use a different secret"
    );

    public static readonly SpecRule NetworkFound = new("network-found", InvalidArgument, "network {0} not found");

    public static readonly SpecRule NetworkIngress = new(
        "network-ingress",
        InvalidArgument,
        "Service cannot be explicitly attached to the ingress network \"{0}\""
    );

    public static readonly SpecRule NetworkTwice = new(
        "network-twice",
        InvalidArgument,
        "the service is attached to network {0} twice: specify each network only once"
    );

    public static readonly SpecRule NetworkInternalPort = new(
        "network-internal-port",
        InvalidArgument,
        "a container whose networks are all internal cannot publish a port in host mode: use ingress mode, or add another network"
    );

    public static readonly SpecRule NetworkHost = new(
        "network-host",
        InvalidArgument,
        "tasks on network {0} share their node's network stack: remove the other networks and publish ports only in host mode"
    );

    public static readonly SpecRule SecretFound = new("secret-found", InvalidArgument, "secret not found: {0}");

    public static readonly SpecRule ConfigFound = new("config-found", InvalidArgument, "config not found: {0}");

    // Network rules.
    public static readonly SpecRule NetworkIngressPresent = new(
        "network-ingress-present",
        AlreadyExists,
        "ingress network ({0}) is already present"
    );

    public static readonly SpecRule NetworkOverlap = new(
        "network-overlap",
        FailedPrecondition,
        "subnet {0} overlaps with subnet {1} of network {2}: use another subnet"
    );

    public static readonly SpecRule NetworkPool = new(
        "network-pool",
        FailedPrecondition,
        "subnet {0} covers the entire address pool {1}, leaving no addresses for other networks: use a smaller subnet"
    );

    public static readonly SpecRule NetworkPoolsFull = new(
        "network-pools-full",
        ResourceExhausted,
        "the address pools ({0}) have no free /{1} subnet: remove unused networks or specify a subnet for this network"
    );

    public static readonly SpecRule NetworkNodes = new(
        "network-nodes",
        FailedPrecondition,
        "subnet {0} contains the address {1} of node {2}, so tasks could not reach this node: use another subnet"
    );

    public static readonly SpecRule NetworkPredefined = new(
        "network-predefined",
        FailedPrecondition,
        "network {0} ({1}) is a swarm predefined network and cannot be removed"
    );

    // The last argument is the network ID, for clients that show it instead of the name.
    public static readonly SpecRule NetworkInUse = new("network-in-use", FailedPrecondition, "network {0} is in use by {1} {2} ({3})");

    public static readonly SpecRule NetworkIngressInUse = new(
        "network-ingress-in-use",
        FailedPrecondition,
        "ingress network cannot be removed because service {0} depends on it ({1})"
    );

    // Secret, config, extension and resource rules.
    public static readonly SpecRule DataFixed = new("data-fixed", InvalidArgument, SwarmKitTexts.DataImmutable);

    public static readonly SpecRule DataVersionFixed = new(
        "data-version-fixed",
        InvalidArgument,
        "labels {0} and {1} identify this object's version and cannot be changed: create a new version instead"
    );

    public static readonly SpecRule DataInUse = new("data-in-use", InvalidArgument, "{0} '{1}' is in use by the following {2}: {3}");

    public static readonly SpecRule ExtensionInUse = new(
        "extension-in-use",
        InvalidArgument,
        "extension {0} still has resources: remove them first"
    );

    public static readonly SpecRule ResourceKind = new(
        "resource-kind",
        InvalidArgument,
        "kind {0} is not registered: create an extension with this name first"
    );

    public static readonly SpecRule ResourceReserved = new(
        "resource-reserved",
        FailedPrecondition,
        "resources of kind {0} are maintained by the managers: use the corresponding commands or client methods to change them"
    );

    public static readonly SpecRule ResourceRename = new("resource-rename", InvalidArgument, "renaming a resource is not supported");

    // Cluster volume rules.
    public static readonly SpecRule VolumeFixed = new("volume-fixed", InvalidArgument, "{0} cannot be updated");

    public static readonly SpecRule VolumeSecretDriver = new(
        "volume-secret-driver",
        InvalidArgument,
        "secret {0} uses a driver, which provides data only to tasks: use a secret that contains its data"
    );

    public static readonly SpecRule VolumeInUse = new("volume-in-use", FailedPrecondition, "volume is still in use");
}

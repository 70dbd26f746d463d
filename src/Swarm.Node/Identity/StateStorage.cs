// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Hosting;

/// <summary>Describes how long a node's state directory lasts. Simulations register an instance to bypass detection.</summary>
/// <param name="IsTemporary">Whether the directory is deleted with its container.</param>
/// <param name="IsDeployed">Whether this is a published application, whose users rely on its state.</param>
internal sealed record StateStorage(bool IsTemporary, bool IsDeployed = false)
{
    public const string SingleHostRisk =
        "all jobs, services and sandboxes will be forgotten when this container is replaced. Mount a volume there, "
        + "or set --state-dir (in C#: SwarmNodeOptions.StateDirectory) to a directory on a volume";

    public const string PeerRisk =
        "this node is ephemeral: it leaves the cluster when it stops. If all hosts stop at once, their jobs, keys and other objects are "
        + "lost. Mount a volume there, or accept the risk by setting SwarmNodeOptions.Storage.IsEphemeral = true";

    public static StateStorage Durable { get; } = new(IsTemporary: false);

    /// <summary>Gets whether the node must refuse to be the only one that stores something durable.</summary>
    public bool RefusesDurableState => RefusesNewCluster && !IsOfPeer;

    /// <summary>Gets whether the node must refuse to create a cluster for durable work.</summary>
    public bool RefusesNewCluster => IsTemporary && IsDeployed;

    private bool IsOfPeer { get; init; }

    /// <summary>Gets the rules for a peer, which relies on the others' copies once its cluster exists.</summary>
    public StateStorage ForPeer() => RefusesNewCluster ? this with { IsOfPeer = true } : Durable;

    /// <param name="identity">The node's identity store.</param>
    /// <param name="application">The name of the application.</param>
    public static StateStorage Of(INodeIdentityStore identity, string? application)
    {
        if (identity is not NodeStateDirectory directory || !ContainerStorage.IsTemporary(directory.Path))
        {
            return Durable;
        }

        // swarmd is always published, even for a trial in a dev container. Its image and package never create a cluster implicitly.
        return new(IsTemporary: true, IsDeployed: !ApplicationFolders.IsDevelopmentBuild && application != "swarmd");
    }

    /// <param name="directory">The state directory.</param>
    /// <param name="what">What would be lost, such as "jobs".</param>
    public static SwarmException CreateRefusal(string directory, string what) =>
        new(
            SwarmErrorCode.FailedPrecondition,
            $"the state directory {directory} is not on a volume, so {what} would be lost when this container is replaced. "
                + "Mount a volume there, or set Swarm__StateDirectory to a directory on a volume. "
                + "If the state is disposable, set Swarm__Storage__IsEphemeral=true."
        );
}

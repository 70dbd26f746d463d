// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Containers;

/// <summary>Resolves container references and keeps container names unique.</summary>
internal static class ContainerFinder
{
    /// <summary>Finds a container on a reachable engine.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="reference">The container ID or name, for example <c>web</c> or <c>node-1/web</c>.</param>
    /// <exception cref="EngineApiException">
    /// The container doesn't exist, the reference is ambiguous, or the engine is unreachable.
    /// </exception>
    public static async Task<(FoundContainer Container, EngineMember Member)> FindContainerAsync(
        this StandaloneCluster cluster,
        EngineRequest request,
        string reference
    )
    {
        IReadOnlyList<FoundContainer> found = cluster.Use(state => state.Find(reference));
        if (found.Count == 0)
        {
            await LookUpAsync(cluster, reference, request.Aborted);
            found = cluster.Use(state => state.Find(reference));
        }

        FoundContainer container = found switch
        {
            [var one] => one,
            [] => throw EngineApiException.NotFound($"No such container: {reference}"),
            _ => throw EngineApiException.BadRequest(
                $"container {reference} is ambiguous ({found.Count} matches found): "
                    + $"use {string.Join(" or ", found.Select(static c => c.FullName))}"
            ),
        };
        EngineMember member = cluster.GetMember(container.Address);
        return container.IsReady
            ? (container, member)
            : throw EngineApiException.Unavailable(
                $"the engine hosting container {container.FullName} is not responding: {member.Status.Problem}"
            );
    }

    /// <summary>Reserves a name for a new or renamed container.</summary>
    /// <returns>A reservation that releases the name when disposed.</returns>
    /// <exception cref="EngineApiException">The name is already in use.</exception>
    public static async Task<NameReservation> ReserveNameAsync(
        this StandaloneCluster cluster,
        string name,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            FoundContainer? owner = null;
            if (name.Length == 0 || cluster.Use(state => state.TryReserveName(name, out owner)))
            {
                return new NameReservation(cluster, name);
            }

            // The owner may have been removed or renamed, and the event may not have arrived yet.
            if (
                owner is { IsReady: true }
                && (await cluster.GetMember(owner.Address).RefreshAsync(owner.Container.Id, cancellationToken))?.Name != name
            )
            {
                continue;
            }

            string user = owner is null ? "another request" : $"container \"{owner.Container.Id}\" on {owner.Engine.Name}";
            throw EngineApiException.Conflict(
                $"Conflict. The container name \"/{name}\" is already in use by {user}. "
                    + "You have to remove (or rename) that container to be able to reuse that name."
            );
        }
    }

    // Another client may have just created the container, so ask the engines directly.
    private static async Task LookUpAsync(StandaloneCluster cluster, string reference, CancellationToken cancellationToken)
    {
        (string engine, string name) = StandaloneRequests.SplitReference(reference);
        if (name.Length > 0)
        {
            await Task.WhenAll(
                cluster.GetReady(engine.Length > 0 ? [engine] : null).Select(member => member.TryRefreshAsync(name, cancellationToken))
            );
        }
    }
}

/// <summary>A container and its engine.</summary>
/// <param name="Address">The address of the engine.</param>
/// <param name="IsReady">False if the engine is unreachable, in which case the container record may be stale.</param>
internal sealed record FoundContainer(string Address, EngineDetails Engine, bool IsReady, ContainerRecord Container)
{
    /// <summary>Gets the engine-qualified name, for example <c>node-1/web</c>.</summary>
    public string FullName => $"{Engine.Name}/{Container.Name}";
}

/// <summary>Holds a container name so that no other request can take it while the container is being created.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="name">The name, or an empty string if the engine generates one.</param>
internal sealed class NameReservation(StandaloneCluster cluster, string name) : IDisposable
{
    public void Dispose() => cluster.Change(state => state.ReleaseName(name));
}

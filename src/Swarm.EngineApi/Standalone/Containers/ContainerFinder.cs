// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Containers;

/// <summary>Finds the container that a client means, and keeps names unique.</summary>
internal static class ContainerFinder
{
    /// <summary>Finds a container on an engine that responds.</summary>
    /// <param name="cluster">The engines.</param>
    /// <param name="reference">The id or the name, for example <c>web</c> or <c>node-1/web</c>.</param>
    /// <exception cref="EngineApiException">There is no such container, there are several, or its engine is gone.</exception>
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
                $"the engine of the container {container.FullName} does not respond: {member.Status.Problem}"
            );
    }

    /// <summary>Reserves a name for a new or renamed container.</summary>
    /// <returns>Ends the reservation.</returns>
    /// <exception cref="EngineApiException">Another container has the name.</exception>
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

            // The event about its removal or its new name can be late.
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

    // Another program can have created the container a moment ago.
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
/// <param name="IsReady">False if the engine is gone. Then the container can be in another state than its record says.</param>
internal sealed record FoundContainer(string Address, EngineDetails Engine, bool IsReady, ContainerRecord Container)
{
    /// <summary>Gets the name in the cluster, for example <c>node-1/web</c>.</summary>
    public string FullName => $"{Engine.Name}/{Container.Name}";
}

/// <summary>Reserves the name of a container until the container exists. Then no other request can use the name.</summary>
/// <param name="cluster">The engines.</param>
/// <param name="name">The name. Empty if the engine selects it.</param>
internal sealed class NameReservation(StandaloneCluster cluster, string name) : IDisposable
{
    public void Dispose() => cluster.Change(state => state.ReleaseName(name));
}
